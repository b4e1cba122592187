//! The tables of `pg_catalog` that describe types, functions and other built-in objects.

use sql_types::Result;

use super::tables;
use crate::classes::{CATALOG_SCHEMA_OID, USER_OID};
use crate::functions::Function;
use crate::snapshot::Snapshot;
use crate::types::{DEFAULT_COLLATION, TypeInfo};

/// The access method of all tables.
pub(super) const HEAP: u32 = 2;
/// The access method of all indexes.
pub(super) const BTREE: u32 = 403;
const INTERNAL_LANGUAGE: u32 = 12;

tables! {
    pg_catalog.pg_type = 1247 for ty in types {
        oid: oid = ty.oid,
        typname: name = ty.name.as_str(),
        typnamespace: oid = CATALOG_SCHEMA_OID,
        typowner: oid = USER_OID,
        typlen: int2 = ty.length,
        typbyval: bool = ty.is_by_value(),
        typtype: char = if ty.is_pseudo() { 'p' } else { 'b' },
        typcategory: char = ty.category(),
        typispreferred: bool = ty.is_preferred(),
        typisdefined: bool = true,
        typdelim: char = ',',
        typrelid: oid = 0,
        typsubscript: regproc = "-",
        typelem: oid = ty.element(),
        typarray: oid = ty.array(),
        typinput: regproc = &ty.function("in"),
        typoutput: regproc = &ty.function("out"),
        typreceive: regproc = &ty.function("recv"),
        typsend: regproc = &ty.function("send"),
        typmodin: regproc = "-",
        typmodout: regproc = "-",
        typanalyze: regproc = "-",
        typalign: char = ty.alignment(),
        typstorage: char = ty.storage(),
        typnotnull: bool = false,
        typbasetype: oid = 0,
        typtypmod: int4 = -1,
        typndims: int4 = 0,
        typcollation: oid = ty.collation(),
        typdefaultbin: text,
        typdefault: text,
        typacl: _text,
    }

    pg_catalog.pg_proc = 1255 for function in functions {
        oid: oid = function.oid,
        proname: name = function.name.as_str(),
        pronamespace: oid = CATALOG_SCHEMA_OID,
        proowner: oid = USER_OID,
        prolang: oid = INTERNAL_LANGUAGE,
        procost: float4 = 1.0,
        prorows: float4 = if function.returns_set { 1000.0 } else { 0.0 },
        provariadic: oid = match function.params.last() {
            Some(oid) if function.is_variadic => *oid,
            _ => 0,
        },
        prosupport: regproc = "-",
        prokind: char = function.kind,
        prosecdef: bool = false,
        proleakproof: bool = false,
        proisstrict: bool = function.is_strict,
        proretset: bool = function.returns_set,
        provolatile: char = function.volatility,
        proparallel: char = 's',
        pronargs: int2 = function.params.len().try_into().unwrap_or(i16::MAX),
        pronargdefaults: int2 = 0,
        prorettype: oid = function.result,
        proargtypes: oidvector = function.params.iter().copied(),
        proallargtypes: _oid,
        proargmodes: _char,
        proargnames: _text,
        proargdefaults: text,
        protrftypes: _oid,
        prosrc: text = function.name.as_str(),
        probin: text,
        prosqlbody: text,
        proconfig: _text,
        proacl: _text,
    }

    pg_catalog.pg_language = 2612 for () in one_row {
        oid: oid = INTERNAL_LANGUAGE,
        lanname: name = "internal",
        lanowner: oid = USER_OID,
        lanispl: bool = false,
        lanpltrusted: bool = false,
        lanplcallfoid: oid = 0,
        laninline: oid = 0,
        lanvalidator: oid = 0,
        lanacl: _text,
    }

    pg_catalog.pg_collation = 3456 for () in one_row {
        oid: oid = DEFAULT_COLLATION,
        collname: name = "default",
        collnamespace: oid = CATALOG_SCHEMA_OID,
        collowner: oid = USER_OID,
        collprovider: char = 'd',
        collisdeterministic: bool = true,
        collencoding: int4 = -1,
        collcollate: text,
        collctype: text,
        colliculocale: text,
        collversion: text,
    }

    pg_catalog.pg_am = 2601 for (oid, name, kind) in access_methods {
        oid: oid = oid,
        amname: name = name,
        amhandler: regproc = "-",
        amtype: char = kind,
    }

    pg_catalog.pg_opclass = 2616 for ty in types {
        oid: oid = operator_class(ty),
        opcmethod: oid = BTREE,
        opcname: name = format!("{}_ops", ty.name),
        opcnamespace: oid = CATALOG_SCHEMA_OID,
        opcowner: oid = USER_OID,
        opcfamily: oid = 0,
        opcintype: oid = ty.oid,
        opcdefault: bool = true,
        opckeytype: oid = 0,
    }
}

/// Returns the OID of the only operator class of a type.
pub(super) fn operator_class(ty: &TypeInfo) -> u32 {
    const FIRST_OID: u32 = 10_000;
    FIRST_OID + ty.oid
}

pub(super) fn one_row(_: &Snapshot) -> Result<[(); 1]> {
    Ok([()])
}

fn types(_: &Snapshot) -> Result<&'static [TypeInfo]> {
    Ok(TypeInfo::all())
}

fn functions(_: &Snapshot) -> Result<&'static [Function]> {
    Ok(Function::all())
}

fn access_methods(_: &Snapshot) -> Result<[(u32, &'static str, char); 2]> {
    Ok([(HEAP, "heap", 't'), (BTREE, "btree", 'i')])
}
