//! Functions that return the current time.

use sql_types::{Datum, Result, Timestamp};

use crate::functions::{DATE, TIME, TIMESTAMP, TIMESTAMPTZ};
use crate::table::Category;
use crate::{Args, Volatility};

pub(super) fn register(category: &mut Category) {
    category
        .add("now", "Returns the current instant, as `current_timestamp` does.")
        .example("now() > timestamptz 'epoch'", "t")
        .scalar(&[], TIMESTAMPTZ, now)
        .volatility(Volatility::Clock);
    category
        .add("transaction_timestamp", "Is a synonym of `now`.")
        .example("transaction_timestamp() = now()", "t")
        .scalar(&[], TIMESTAMPTZ, now)
        .volatility(Volatility::Clock);
    category
        .add("statement_timestamp", "Is a synonym of `now`.")
        .example("statement_timestamp() >= now()", "t")
        .scalar(&[], TIMESTAMPTZ, now)
        .volatility(Volatility::Clock);
    category
        .add("current_date", "Returns the date of `now()` in the statement's time zone.")
        .example("current_date = now()::date", "t")
        .scalar(&[], DATE, |args| Ok(local_now(args)?.date()?.into()))
        .volatility(Volatility::Clock);
    category
        .add("localtime", "Returns the time of day of `now()` in the statement's time zone.")
        .example("localtime = now()::time", "t")
        .scalar(&[], TIME, |args| Ok(local_now(args)?.time().into()))
        .volatility(Volatility::Clock);
    category
        .add("localtimestamp", "Returns `now()` as a local time of the statement's time zone.")
        .example("localtimestamp = now()::timestamp", "t")
        .scalar(&[], TIMESTAMP, |args| Ok(Datum::Timestamp(local_now(args)?)))
        .volatility(Volatility::Clock);
    category
        .add("clock_timestamp", "Returns the instant of the call, from the system's clock.")
        .example("clock_timestamp() > timestamptz 'epoch'", "t")
        .scalar(&[], TIMESTAMPTZ, |_| {
            Ok(Datum::TimestampTz(Timestamp(jiff::Timestamp::now().as_microsecond())))
        })
        .volatility(Volatility::Volatile);
}

fn now(args: Args<'_>) -> Result<Datum> {
    Ok(Datum::TimestampTz(args.context.now()?))
}

pub(super) fn local_now(args: Args<'_>) -> Result<Timestamp> {
    args.context.now()?.to_local(args.zone())
}
