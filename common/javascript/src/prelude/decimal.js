// Exact decimal numbers, with the method names of big.js and decimal.js.

const MAX_DIGITS = 1000;
const MAX_UNITS = 10n ** BigInt(2 * MAX_DIGITS);
const MIN_UNITS = -MAX_UNITS;
const DECIMAL_SYNTAX = /^([+-]?)(?=\.?\d)(\d*)\.?(\d*)(?:[eE]([+-]?\d{1,3}))?$/;

const toDecimal = (value) => (value instanceof Decimal ? value : new Decimal(value));
const formatDecimal = (value) => Decimal.prototype.toString.call(value);
const magnitude = (units) => (units < 0n ? -units : units);
const shift = (units, places) => (places === 0 ? units : units * 10n ** BigInt(places));

function checkPlaces(places) {
  if (Number.isInteger(places) && places >= 0 && places <= MAX_DIGITS) return places;
  throw new RangeError(`the number of decimal places must be from 0 to ${MAX_DIGITS}`);
}

function divide(dividend, divisor, mode = "halfUp") {
  const quotient = dividend / divisor;
  const remainder = magnitude(dividend % divisor);
  const sign = dividend < 0n === divisor < 0n ? 1n : -1n;
  const away = remainder === 0n ? quotient : quotient + sign;
  const aboveHalf = 2n * remainder - magnitude(divisor);
  switch (mode) {
    case "halfUp":
      return aboveHalf >= 0n ? away : quotient;
    case "halfEven":
      return aboveHalf > 0n || (aboveHalf === 0n && away % 2n === 0n) ? away : quotient;
    case "floor":
      return sign < 0n ? away : quotient;
    case "ceil":
      return sign > 0n ? away : quotient;
    case "trunc":
      return quotient;
    default:
      throw new RangeError("the rounding mode must be halfUp, halfEven, floor, ceil or trunc");
  }
}

// The number `units / 10 ** places`.
class Decimal {
  #units;
  #places;

  // `new Decimal("12.50")` equals `new Decimal(1250, 2)`.
  constructor(value, places = 0) {
    let units = value;
    if (typeof value !== "bigint") {
      const text = String(value);
      const parts = text.length <= 3 * MAX_DIGITS && DECIMAL_SYNTAX.exec(text);
      if (!parts) throw new TypeError(`"${text}" is not a decimal number`);
      const scale = checkPlaces(places) + parts[3].length - (parts[4] ?? 0);
      units = shift(BigInt(parts[1] + parts[2] + parts[3]), Math.max(0, -scale));
      places = Math.max(0, scale);
    }
    if (units >= MAX_UNITS || units <= MIN_UNITS) throw new RangeError("the decimal is too large");
    this.#units = units;
    this.#places = checkPlaces(places);
    Object.preventExtensions(this);
  }

  #aligned(value, operation) {
    const other = toDecimal(value);
    const places = Math.max(this.#places, other.#places);
    const left = shift(this.#units, places - this.#places);
    const right = shift(other.#units, places - other.#places);
    return operation(left, right, places);
  }

  plus(other) {
    return this.#aligned(other, (a, b, places) => new Decimal(a + b, places));
  }
  minus(other) {
    return this.#aligned(other, (a, b, places) => new Decimal(a - b, places));
  }
  mod(other) {
    return this.#aligned(other, (a, b, places) => new Decimal(a % b, places));
  }
  times(value) {
    const other = toDecimal(value);
    return new Decimal(this.#units * other.#units, this.#places + other.#places);
  }
  div(other, places, mode) {
    if (places === undefined) throw new TypeError("div() needs the places, as in a.div(b, 2)");
    const units = this.#aligned(other, (a, b) => divide(shift(a, checkPlaces(places)), b, mode));
    return new Decimal(units, places);
  }
  round(places = 0, mode) {
    const dividend = shift(this.#units, checkPlaces(places));
    return new Decimal(divide(dividend, shift(1n, this.#places), mode), places);
  }
  neg() {
    return new Decimal(-this.#units, this.#places);
  }
  abs() {
    return new Decimal(magnitude(this.#units), this.#places);
  }

  cmp(other) {
    return this.#aligned(other, (a, b) => (a > b) - (a < b));
  }
  eq(other) {
    return this.cmp(other) === 0;
  }
  lt(other) {
    return this.cmp(other) < 0;
  }
  lte(other) {
    return this.cmp(other) <= 0;
  }
  gt(other) {
    return this.cmp(other) > 0;
  }
  gte(other) {
    return this.cmp(other) >= 0;
  }

  toString() {
    const sign = this.#units < 0n ? "-" : "";
    const digits = String(magnitude(this.#units)).padStart(this.#places + 1, "0");
    if (this.#places === 0) return sign + digits;
    return `${sign}${digits.slice(0, -this.#places)}.${digits.slice(-this.#places)}`;
  }
  toJSON() {
    return this.toString();
  }
  toNumber() {
    return Number(this.toString());
  }
  // Operators would round, concatenate or compare text.
  valueOf() {
    throw new TypeError("a Decimal has no operators; use plus(), times(), lt() or toNumber()");
  }
}
