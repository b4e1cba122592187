//! The tables of `pg_catalog` that describe the database, the user and the settings.

use sql_expr::environment::{DATABASE, ENCODING};
use sql_types::Result;

use super::builtins::one_row;
use super::tables;
use crate::classes::{FIRST_USER_OID, SCHEMAS, USER_OID};
use crate::snapshot::Snapshot;

/// Tools hide a database with an OID of the system.
const DATABASE_OID: u32 = FIRST_USER_OID;
const DEFAULT_TABLESPACE: u32 = 1663;
const LOCALE: &str = "C.UTF-8";

tables! {
    pg_catalog.pg_database = 1262 for () in one_row {
        oid: oid = DATABASE_OID,
        datname: name = DATABASE,
        datdba: oid = USER_OID,
        encoding: int4 = ENCODING.1,
        datlocprovider: char = 'c',
        datistemplate: bool = false,
        datallowconn: bool = true,
        datconnlimit: int4 = -1,
        datfrozenxid: oid = 0,
        datminmxid: oid = 0,
        dattablespace: oid = DEFAULT_TABLESPACE,
        datcollate: text = LOCALE,
        datctype: text = LOCALE,
        daticulocale: text,
        datcollversion: text,
        datacl: _text,
    }

    pg_catalog.pg_tablespace = 1213 for () in one_row {
        oid: oid = DEFAULT_TABLESPACE,
        spcname: name = "pg_default",
        spcowner: oid = USER_OID,
        spcacl: _text,
        spcoptions: _text,
    }

    pg_catalog.pg_namespace = 2615 for (name, oid) in schemas {
        oid: oid = oid,
        nspname: name = name,
        nspowner: oid = USER_OID,
        nspacl: _text,
    }

    pg_catalog.pg_roles = 12000 for name in users {
        rolname: name = name,
        rolsuper: bool = false,
        rolinherit: bool = true,
        rolcreaterole: bool = false,
        rolcreatedb: bool = false,
        rolcanlogin: bool = true,
        rolreplication: bool = false,
        rolconnlimit: int4 = -1,
        rolpassword: text,
        rolvaliduntil: timestamptz,
        rolbypassrls: bool = false,
        rolconfig: _text,
        oid: oid = USER_OID,
    }

    pg_catalog.pg_user = 12014 for name in users {
        usename: name = name,
        usesysid: oid = USER_OID,
        usecreatedb: bool = false,
        usesuper: bool = false,
        userepl: bool = false,
        usebypassrls: bool = false,
        passwd: text,
        valuntil: timestamptz,
        useconfig: _text,
    }

    pg_catalog.pg_settings = 12104 for (name, value) in settings {
        name: text = name,
        setting: text = value,
        unit: text,
        category: text,
        short_desc: text,
        extra_desc: text,
        context: text = "user",
        vartype: text = "string",
        source: text = "session",
        min_val: text,
        max_val: text,
        enumvals: _text,
        boot_val: text,
        reset_val: text,
        sourcefile: text,
        sourceline: int4,
        pending_restart: bool = false,
    }
}

fn schemas(_: &Snapshot) -> Result<[(&'static str, u32); 3]> {
    Ok(SCHEMAS)
}

pub(super) fn users(snapshot: &Snapshot) -> Result<[&str; 1]> {
    Ok([snapshot.server.user()])
}

fn settings(snapshot: &Snapshot) -> Result<Vec<(String, String)>> {
    Ok(snapshot.server.settings())
}
