#include "CPage.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char html[] = {
#embed "../../Gateway/Page/page.html" suffix(,)
    0};

static const unsigned char style[] = {
#embed "../../Gateway/Page/page.css" suffix(,)
    0};

static const unsigned char script[] = {
#embed "../../Gateway/Page/base.js" suffix(,)
#embed "../../Gateway/Page/amounts.js" suffix(,)
#embed "../../Gateway/Page/instruments.js" suffix(,)
#embed "../../Gateway/Page/market.js" suffix(,)
#embed "../../Gateway/Page/orders.js" suffix(,)
#embed "../../Gateway/Page/ticket.js" suffix(,)
#embed "../../Gateway/Page/checks.js" suffix(,)
#embed "../../Gateway/Page/sentences.js" suffix(,)
#embed "../../Gateway/Page/account.js" suffix(,)
#embed "../../Gateway/Page/funds.js" suffix(,)
#embed "../../Gateway/Page/cluster.js" suffix(,)
#embed "../../Gateway/Page/verdict.js" suffix(,)
#embed "../../Gateway/Page/picture.js" suffix(,)
#embed "../../Gateway/Page/trace.js" suffix(,)
#embed "../../Gateway/Page/plot.js" suffix(,)
#embed "../../Gateway/Page/charts.js" suffix(,)
#embed "../../Gateway/Page/terms.js" suffix(,)
#embed "../../Gateway/Page/dialogs.js" suffix(,)
#embed "../../Gateway/Page/operator.js" suffix(,)
#embed "../../Gateway/Page/keys.js" suffix(,)
#embed "../../Gateway/Page/start.js" suffix(,)
    0};

const char *rialto_page_html(void) { return (const char *)html; }
const char *rialto_page_style(void) { return (const char *)style; }
const char *rialto_page_script(void) { return (const char *)script; }
