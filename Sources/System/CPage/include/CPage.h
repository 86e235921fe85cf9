// The files of the live page, as texts that end in a zero byte. The C compiler embeds them in no time; as Swift array
// literals they take 25 seconds to compile.
const char *_Nonnull rialto_page_html(void);
const char *_Nonnull rialto_page_style(void);
/// All scripts, joined in the order in which they must run.
const char *_Nonnull rialto_page_script(void);
