// Exact decimals. Amounts have up to 38 digits, so they stay strings, and arithmetic uses BigInt.

const isDecimal = text => /^\d+(\.\d+)?$/.test(text);
const decimalsOf = decimal => decimal.split(".")[1]?.length ?? 0;
const trimZeros = decimal => decimal.includes(".") ? decimal.replace(/\.?0+$/, "") : decimal;
const isZero = decimal => !/[1-9]/.test(decimal ?? "");

/** The decimal in units of 10^-decimals. It must not have more decimals than that. */
const unitsOf = (decimal, decimals = decimalsOf(decimal)) =>
  BigInt(decimal.replace(".", "") + "0".repeat(decimals - decimalsOf(decimal)));

function fromUnits(units, decimals) {
  if (units < 0n) return `-${fromUnits(-units, decimals)}`;
  const digits = String(units).padStart(decimals + 1, "0");
  return decimals ? `${digits.slice(0, -decimals)}.${digits.slice(-decimals)}` : digits;
}

const product = (one, other) => fromUnits(unitsOf(one) * unitsOf(other), decimalsOf(one) + decimalsOf(other));

function difference(one, other) {
  const decimals = Math.max(decimalsOf(one), decimalsOf(other));
  return fromUnits(unitsOf(one, decimals) - unitsOf(other, decimals), decimals);
}

const isLess = (one, other) => difference(one, other).startsWith("-");

/** The next multiple of `step` at or below a decimal, or at or above it. It has the step's decimals. */
function roundToStep(decimal, step, isUp = false) {
  const decimals = Math.max(decimalsOf(decimal), decimalsOf(step)), size = unitsOf(step, decimals);
  return product(String((unitsOf(decimal, decimals) + (isUp ? size - 1n : 0n)) / size), step);
}

/** With separators and without trailing zeros, and never rounded: 1,000.5. */
const formatExact = decimal => trimZeros(decimal).replace(/\d+/, whole => wholeNumbers.format(BigInt(whole)));
const formatMoney = (decimal, asset) => `${formatExact(decimal)} ${asset}`;
const formatRate = rate => `${trimZeros(product(rate, "100"))}\u00a0%`;

/** Shows an amount so that the points of a right-aligned column line up. */
function showAligned(cell, decimal, column) {
  const width = text => decimalsOf(trimZeros(text)) && decimalsOf(trimZeros(text)) + 1;
  show(cell, formatExact(decimal));
  set(cell.style, "paddingRight", `${Math.max(...column.map(width)) - width(decimal)}ch`);
}
