// Freezes every built-in object, so that a call cannot leave anything for the next one.

function freezeAll(roots) {
  const objects = new Set(roots);
  for (const object of objects) {
    if (Object(object) !== object) continue;
    objects.add(Object.getPrototypeOf(object));
    const isCommonPrototype =
      object === Object.prototype || object === Error.prototype || object instanceof Error;
    for (const name of Reflect.ownKeys(object)) {
      const { value, writable } = Object.getOwnPropertyDescriptor(object, name);
      if (isCommonPrototype && writable) allowOverride(object, name, value);
      const { get, set } = Object.getOwnPropertyDescriptor(object, name);
      objects.add(value).add(get).add(set);
    }
    Object.freeze(object);
  }
}

// A frozen property also blocks assignments to objects that inherit it, such as
// `counts["constructor"] = 1` or `error.name = "Invalid"`. An accessor does not.
function allowOverride(prototype, name, inherited) {
  Object.defineProperty(prototype, name, {
    get: () => inherited,
    set(value) {
      const attributes = { writable: true, enumerable: true, configurable: true };
      Object.defineProperty(this, name, { value, ...attributes });
    },
  });
}
