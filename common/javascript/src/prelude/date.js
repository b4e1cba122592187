// A `Date` without a clock, whose local time is UTC, and which keeps nanoseconds.

const NativeDate = Date;
const NANOS_PER_MILLI = 1_000_000n;
const EXTRA_NANOS = Symbol("nanoseconds");
const ISO_8601 =
  /^(\d{4}(?:-\d\d){0,2})(?:[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(?:Z|([+-]\d\d):?(\d\d)?)?)?$/i;
const RFC_2822 =
  /^(?:[A-Z][a-z]{2}, )?\d\d? [A-Z][a-z]{2} \d{4} \d\d:\d\d(?::\d\d)? (?:GMT|UTC?|[+-]\d{4})$/;

function dateFromNanos(epochNanos) {
  const nanos = BigInt(epochNanos);
  const extra = ((nanos % NANOS_PER_MILLI) + NANOS_PER_MILLI) % NANOS_PER_MILLI;
  return withExtraNanos(new NativeDate(Number((nanos - extra) / NANOS_PER_MILLI)), extra);
}

function withExtraNanos(date, value) {
  return value ? Object.defineProperty(date, EXTRA_NANOS, { value, writable: true }) : date;
}

function dateToNanos(date) {
  const millis = date.getTime();
  return Number.isNaN(millis) ? NaN : BigInt(millis) * NANOS_PER_MILLI + (date[EXTRA_NANOS] ?? 0n);
}

// The native parser reads text without an offset in the worker's time zone.
function parseDate(value) {
  const text = String(value);
  const [, day, time = "00:00", seconds = "00", fraction = "", hours = "+00", minutes = "00"] =
    ISO_8601.exec(text) ?? [];
  if (!day) {
    const date = new NativeDate(text);
    if (RFC_2822.test(text) || Number.isNaN(date.getTime())) return date;
    // Other engines accept this text, and an invalid Date would make every comparison false.
    throw new RangeError(`"${text}" is not in ISO 8601 or RFC 2822 format; parse its parts`);
  }
  const nanos = fraction.padEnd(9, "0");
  const date = new NativeDate(`${day}T${time}:${seconds}.${nanos.slice(0, 3)}${hours}:${minutes}`);
  return withExtraNanos(date, BigInt(nanos.slice(3, 9)));
}

function replaceDate() {
  const now = unavailable("the current time", "pass the record's timestamp as an argument");
  const prototype = NativeDate.prototype;

  function toDateOrMillis(args) {
    const value = args[0];
    if (args.length > 1) return NativeDate.UTC(...args);
    const isText = typeof value === "string" || Object(value) === value;
    return isText && !(value instanceof NativeDate) ? parseDate(value) : value;
  }
  function Date(...args) {
    if (!new.target || args.length === 0) now();
    const time = toDateOrMillis(args);
    const date = Reflect.construct(NativeDate, [Number(time)], new.target);
    return withExtraNanos(date, time?.[EXTRA_NANOS]);
  }
  globalThis.Date = Object.assign(Date, {
    prototype,
    now,
    parse: (text) => parseDate(text).getTime(),
    UTC: NativeDate.UTC,
    fromEpochNanoseconds: dateFromNanos,
  });
  prototype.constructor = Date;
  Object.defineProperty(prototype, "epochNanoseconds", {
    get() {
      return dateToNanos(this);
    },
  });

  // Setting the milliseconds, as in `setHours(0, 0, 0, 0)`, also clears the nanoseconds.
  const arity = { Time: 1, UTCMilliseconds: 1, UTCSeconds: 2, UTCMinutes: 3, UTCHours: 4 };
  for (const [part, count] of Object.entries(arity)) {
    const original = prototype[`set${part}`];
    prototype[`set${part}`] = function (...args) {
      if (args.length >= count) this[EXTRA_NANOS] &&= 0n;
      return original.apply(this, args);
    };
  }
  for (const name of Object.getOwnPropertyNames(prototype)) {
    if (name.includes("UTC")) prototype[name.replace("UTC", "")] = prototype[name];
    if (/^to(Locale|Date|Time)|^.etYear$/.test(name)) {
      prototype[name] = unavailable(`${name}()`, "use toISOString() or a UTC method");
    }
  }
  prototype.getTimezoneOffset = () => 0;
}
