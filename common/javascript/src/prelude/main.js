// Prepares the global object. The files of this directory share one private scope, in which the
// host defines `charge` and `classPrototypes`.
//
// They are plain JavaScript because QuickJS evaluates them as they are, and building Vltava must
// not need a TypeScript compiler. `tests.rs` covers them.

function main() {
  for (const name of ["Atomics", "Promise", "SharedArrayBuffer", "eval", "queueMicrotask"]) {
    delete globalThis[name];
  }
  // These have native state, which freezing does not protect.
  delete Error.prepareStackTrace;
  delete Error.stackTraceLimit;
  Math.random = unavailable("Math.random()", "derive the value from an argument");
  globalThis.Decimal = Decimal;
  replaceDate();
  meterBuiltIns();
  freezeAll([globalThis, ...classPrototypes]);
  // In the order of `Root` in convert.rs.
  return [BigInt, Decimal, toDecimal, formatDecimal, dateFromNanos, dateToNanos];
}

function unavailable(what, alternative) {
  return () => {
    throw new TypeError(`${what} is unavailable because results must be repeatable; ${alternative}`);
  };
}
