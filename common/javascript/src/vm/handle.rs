//! JavaScript values.

use std::ffi::{CStr, c_int};
use std::{ptr, slice};

use rquickjs_sys::{self as sys, JSValue, size_t};

use super::{Thrown, Vm};

/// `JS_CLASS_OBJECT`, the class of object literals and of instances of user-defined classes.
const OBJECT_CLASS_ID: u32 = 1;

pub(crate) enum Kind {
    Undefined,
    Null,
    Bool(bool),
    Number(f64),
    BigInt,
    String,
    Array,
    Bytes,
    Date,
    Object,
    Other,
}

/// A live value of a VM. Its methods rely on this when they pass it to QuickJS.
#[derive(Clone, Copy)]
pub(crate) struct Handle<'vm> {
    vm: &'vm Vm,
    value: JSValue,
}

impl<'vm> Handle<'vm> {
    /// # Safety
    /// `value` must be the exception marker, or a reference of `vm` that is never released.
    pub(super) unsafe fn new(vm: &'vm Vm, value: JSValue) -> Result<Self, Thrown> {
        // SAFETY: This only reads the tag.
        if unsafe { sys::JS_IsException(value) } { Err(Thrown) } else { Ok(Handle { vm, value }) }
    }

    pub(super) fn raw(self, vm: &Vm) -> JSValue {
        assert!(ptr::eq(self.vm, vm), "the value belongs to another VM");
        self.value
    }

    /// Returns a further reference, for a function that takes ownership.
    fn owned(self, vm: &Vm) -> JSValue {
        // SAFETY: The value is live.
        unsafe { sys::JS_DupValue(vm.context, self.raw(vm)) }
    }

    pub(crate) fn null(vm: &'vm Vm) -> Self {
        Handle { vm, value: sys::JS_NULL }
    }

    pub(crate) fn bool(vm: &'vm Vm, value: bool) -> Self {
        Handle { vm, value: if value { sys::JS_TRUE } else { sys::JS_FALSE } }
    }

    pub(crate) fn number(vm: &'vm Vm, value: f64) -> Self {
        Handle { vm, value: sys::JS_NewFloat64(value) }
    }

    pub(crate) fn big_int(vm: &'vm Vm, value: i64) -> Result<Self, Thrown> {
        // SAFETY: The context is valid.
        unsafe { Handle::new(vm, sys::JS_NewBigInt64(vm.context, value)) }
    }

    pub(crate) fn string(vm: &'vm Vm, text: &str) -> Result<Self, Thrown> {
        let length = text.len() as size_t;
        // SAFETY: QuickJS copies `length` bytes.
        unsafe { Handle::new(vm, sys::JS_NewStringLen(vm.context, text.as_ptr().cast(), length)) }
    }

    pub(crate) fn bytes(vm: &'vm Vm, bytes: &[u8]) -> Result<Self, Thrown> {
        let length = bytes.len() as size_t;
        // SAFETY: QuickJS copies `length` bytes.
        unsafe { Handle::new(vm, sys::JS_NewUint8ArrayCopy(vm.context, bytes.as_ptr(), length)) }
    }

    pub(crate) fn array(vm: &'vm Vm, items: &[Self]) -> Result<Self, Thrown> {
        let count = c_int::try_from(items.len()).map_err(|_| Thrown)?;
        let items: Vec<_> = items.iter().map(|item| item.owned(vm)).collect();
        // SAFETY: QuickJS takes ownership of `count` references.
        unsafe { Handle::new(vm, sys::JS_NewArrayFrom(vm.context, count, items.as_ptr())) }
    }

    pub(crate) fn object(vm: &'vm Vm) -> Result<Self, Thrown> {
        // SAFETY: The context is valid.
        unsafe { Handle::new(vm, sys::JS_NewObject(vm.context)) }
    }

    /// Adds a property without running setters, so that `__proto__` is an ordinary name.
    pub(crate) fn define(self, name: &str, value: Self) -> Result<(), Thrown> {
        let context = self.vm.context;
        // `JS_NewAtomLen` can confuse UTF-8 with the Latin-1 bytes of an existing name.
        let name = Handle::string(self.vm, name)?;
        let flags = sys::JS_PROP_C_W_E as c_int;
        // SAFETY: The atom is checked, and QuickJS takes ownership of the further reference.
        unsafe {
            let atom = sys::JS_ValueToAtom(context, name.value);
            if atom == sys::JS_ATOM_NULL {
                return Err(Thrown);
            }
            status(sys::JS_DefinePropertyValue(
                context,
                self.value,
                atom,
                value.owned(self.vm),
                flags,
            ))?;
        }
        Ok(())
    }

    pub(crate) fn call(self, args: &[Self]) -> Result<Self, Thrown> {
        let Handle { vm, value } = self;
        let count = c_int::try_from(args.len()).map_err(|_| Thrown)?;
        let mut args: Vec<_> = args.iter().map(|arg| arg.raw(vm)).collect();
        // SAFETY: QuickJS borrows `count` live values.
        unsafe {
            Handle::new(
                vm,
                sys::JS_Call(vm.context, value, sys::JS_UNDEFINED, count, args.as_mut_ptr()),
            )
        }
    }

    pub(crate) fn kind(self) -> Kind {
        const UINT8: c_int = sys::JSTypedArrayEnum_JS_TYPED_ARRAY_UINT8 as c_int;
        let value = self.value;
        // SAFETY: Each payload is read according to its tag.
        unsafe {
            match sys::JS_VALUE_GET_NORM_TAG(value) {
                sys::JS_TAG_UNDEFINED => Kind::Undefined,
                sys::JS_TAG_NULL => Kind::Null,
                sys::JS_TAG_BOOL => Kind::Bool(sys::JS_VALUE_GET_BOOL(value)),
                sys::JS_TAG_INT => Kind::Number(sys::JS_VALUE_GET_INT(value).into()),
                sys::JS_TAG_FLOAT64 => Kind::Number(sys::JS_VALUE_GET_FLOAT64(value)),
                sys::JS_TAG_BIG_INT | sys::JS_TAG_SHORT_BIG_INT => Kind::BigInt,
                sys::JS_TAG_STRING | sys::JS_TAG_STRING_ROPE => Kind::String,
                _ if sys::JS_GetClassID(value) == OBJECT_CLASS_ID => Kind::Object,
                _ if sys::JS_IsArray(value) => Kind::Array,
                _ if sys::JS_IsDate(value) => Kind::Date,
                _ if sys::JS_GetTypedArrayType(value) == UINT8 => Kind::Bytes,
                _ => Kind::Other,
            }
        }
    }

    /// Returns the identity of an object.
    pub(crate) fn address(self) -> Option<usize> {
        // SAFETY: The payload of an object is a pointer.
        unsafe { sys::JS_IsObject(self.value).then(|| sys::JS_VALUE_GET_PTR(self.value).addr()) }
    }

    pub(crate) fn is_instance_of(self, class: Self) -> Result<bool, Thrown> {
        // SAFETY: Both values are live.
        status(unsafe { sys::JS_IsInstanceOf(self.vm.context, self.value, class.raw(self.vm)) })
    }

    /// Converts the value to text, which is UTF-8 unless it has an unpaired surrogate.
    pub(crate) fn to_text(self) -> Result<Vec<u8>, Thrown> {
        let mut length = 0;
        // SAFETY: The checked pointer has `length` bytes until it is freed.
        unsafe {
            let text = sys::JS_ToCStringLen2(self.vm.context, &raw mut length, self.value, false);
            if text.is_null() {
                return Err(Thrown);
            }
            let copy = slice::from_raw_parts(text.cast(), length as usize).to_vec();
            sys::JS_FreeCString(self.vm.context, text);
            Ok(copy)
        }
    }

    /// Copies a `Uint8Array`.
    pub(crate) fn to_bytes(self) -> Result<Vec<u8>, Thrown> {
        let mut length = 0;
        // SAFETY: The checked pointer has `length` bytes, and no script runs before the copy.
        unsafe {
            let bytes = sys::JS_GetUint8Array(self.vm.context, &raw mut length, self.value);
            if bytes.is_null() {
                return Err(Thrown);
            }
            Ok(slice::from_raw_parts(bytes, length as usize).to_vec())
        }
    }

    pub(crate) fn get(self, name: &CStr) -> Result<Self, Thrown> {
        let Handle { vm, value } = self;
        // SAFETY: The name ends with a zero byte.
        unsafe { Handle::new(vm, sys::JS_GetPropertyStr(vm.context, value, name.as_ptr())) }
    }

    /// Iterates over an array.
    pub(crate) fn items(self) -> Result<impl Iterator<Item = Result<Self, Thrown>>, Thrown> {
        let Handle { vm, value } = self;
        let mut length = 0;
        // SAFETY: The value stays live, and QuickJS checks each index.
        unsafe {
            status(sys::JS_GetLength(vm.context, value, &raw mut length))?;
            Ok((0..length)
                .map(move |i| Handle::new(vm, sys::JS_GetPropertyInt64(vm.context, value, i))))
        }
    }

    /// Returns the names and values of an object, like `Object.entries`.
    pub(crate) fn entries(self) -> Result<Vec<(Self, Self)>, Thrown> {
        let Handle { vm, value } = self;
        let flags = (sys::JS_GPN_STRING_MASK | sys::JS_GPN_ENUM_ONLY) as c_int;
        let mut names = ptr::null_mut();
        let mut count = 0;
        // SAFETY: On success, `names` has `count` entries, which hold references to their atoms.
        unsafe {
            status(sys::JS_GetOwnPropertyNames(
                vm.context,
                &raw mut names,
                &raw mut count,
                value,
                flags,
            ))?;
            let entry = |index| {
                let atom = (*names.add(index)).atom;
                let name = Handle::new(vm, sys::JS_AtomToString(vm.context, atom))?;
                Ok((name, Handle::new(vm, sys::JS_GetProperty(vm.context, value, atom))?))
            };
            (0..count as usize).map(entry).collect()
        }
    }
}

fn status(code: c_int) -> Result<bool, Thrown> {
    if code < 0 { Err(Thrown) } else { Ok(code > 0) }
}
