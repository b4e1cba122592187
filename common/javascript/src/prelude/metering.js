// QuickJS counts a call of a built-in function as one step, however long it runs. The allocator
// charges those that create large values. This file charges those that scan or move existing ones.

const MOVES_PER_STEP = 32;
const CHARACTERS_PER_STEP = 16;
// A longer array is sparse, so copying it allocates nothing.
const MAX_DENSE_LENGTH = 2 ** 22;
// A search can compare the whole pattern at each position, but short patterns rarely do.
const LONG_PATTERN = 256;

function meterBuiltIns() {
  const size = (value) => Math.max(0, value?.length) || 0;
  const sparseSize = (value) => (size(value) > MAX_DENSE_LENGTH ? size(value) : 0);
  const searchCost = (length, pattern) =>
    (length * (1 + size(pattern) / LONG_PATTERN)) / CHARACTERS_PER_STEP;

  for (const prototype of [Array.prototype, Object.getPrototypeOf(Uint8Array.prototype)]) {
    meter(prototype, "flat flatMap join sort toLocaleString toSorted", size);
    meter(
      prototype,
      "copyWithin fill includes indexOf lastIndexOf reverse shift splice unshift",
      (array) => size(array) / MOVES_PER_STEP,
    );
  }
  meter(Array.prototype, "slice", sparseSize);
  meter(Array.prototype, "concat", (array, others) =>
    others.reduce((steps, other) => steps + sparseSize(other), sparseSize(array)),
  );
  meter(String.prototype, "includes match replace replaceAll search split", (text, args) =>
    searchCost(size(text), args[0]),
  );
  // A sticky or global expression continues where it stopped.
  meter(RegExp.prototype, "test", (regExp, args) =>
    regExp.sticky || regExp.global ? 0 : searchCost(size(args[0])),
  );

  // Parsers call these many times on one text, so they pay only for the distance searched.
  for (const name of ["indexOf", "lastIndexOf"]) {
    const original = String.prototype[name];
    String.prototype[name] = function (pattern, position) {
      if (size(pattern) > LONG_PATTERN) charge(searchCost(size(this), pattern));
      const index = original.call(this, pattern, position);
      const start = Math.min(position ?? (name === "indexOf" ? 0 : Infinity), this.length);
      const end = index < 0 && name === "indexOf" ? this.length : index;
      charge(Math.abs(end - start) / CHARACTERS_PER_STEP);
      return index;
    };
  }
}

// Charges `cost(this, args)` steps before each call of the named methods.
function meter(prototype, names, cost) {
  for (const name of names.split(" ").filter((name) => name in prototype)) {
    const original = prototype[name];
    prototype[name] = function (...args) {
      charge(cost(this, args));
      return original.apply(this, args);
    };
  }
}
