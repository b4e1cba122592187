//! Errors of planning and evaluation.

use std::fmt;

pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error with PostgreSQL's code for it.
///
/// The message may name objects of the statement, but never contains a value, because values are
/// record data and must not reach logs or status. A value goes in [`Error::with_value`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Error(Box<Details>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct Details {
    state: SqlState,
    message: String,
    hint: Option<String>,
    value: Option<String>,
    location: Option<Location>,
}

/// A position in SQL text. Both numbers start at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Location {
    pub line: u32,
    pub column: u32,
}

/// Longer values are truncated in errors.
const MAX_VALUE_CHARS: usize = 200;

impl Error {
    #[cold]
    pub fn new(state: SqlState, message: impl Into<String>) -> Self {
        let message = message.into();
        Self(Box::new(Details { state, message, hint: None, value: None, location: None }))
    }

    /// Rejects `feature`, which PostgreSQL has, and tells the user what to do instead.
    pub fn unsupported(feature: impl fmt::Display, alternative: impl Into<String>) -> Self {
        Self::new(SqlState::FeatureNotSupported, format!("{feature} is not supported"))
            .with_hint(alternative)
    }

    /// Reports a violated invariant, which only a bug can cause.
    pub fn internal(message: impl fmt::Display) -> Self {
        Self::new(SqlState::InternalError, format!("internal error: {message}"))
    }

    /// Reports stored bytes that do not decode as `what`.
    pub fn corrupted(what: &str) -> Self {
        Self::new(SqlState::DataCorrupted, format!("cannot decode a stored {what}"))
    }

    pub fn cancelled() -> Self {
        Self::new(SqlState::QueryCanceled, "canceling statement due to user request")
    }

    pub fn transaction_failed() -> Self {
        let message =
            "current transaction is aborted, commands ignored until end of transaction block";
        Self::new(SqlState::InFailedSqlTransaction, message)
    }

    /// Brokers deny access before they look for a topic, so this does not show that it exists.
    pub fn topic_denied(topic: &str) -> Self {
        let message = format!("permission denied for topic \"{topic}\"");
        Self::new(SqlState::InsufficientPrivilege, message)
            .with_hint("check the name; a query needs the operation Read on its topics")
    }

    pub fn division_by_zero() -> Self {
        Self::new(SqlState::DivisionByZero, "division by zero")
    }

    /// Reports a number that does not fit the type with this name.
    pub fn out_of_range(type_name: &str) -> Self {
        Self::new(SqlState::NumericValueOutOfRange, format!("{type_name} out of range"))
    }

    #[must_use]
    pub fn with_hint(mut self, hint: impl Into<String>) -> Self {
        self.0.hint = Some(hint.into());
        self
    }

    /// Attaches the value that caused the error. `Display` omits it.
    #[must_use]
    pub fn with_value(mut self, value: &str) -> Self {
        self.0.value = Some(value.chars().take(MAX_VALUE_CHARS).collect());
        self
    }

    /// Sets the location, unless an inner part of the statement has set a more exact one.
    #[must_use]
    pub fn at(mut self, location: Option<Location>) -> Self {
        self.0.location = self.0.location.or(location);
        self
    }

    /// Maps the location, such as from a statement to the text that contains it.
    #[must_use]
    pub fn relocated(mut self, relocate: impl FnOnce(Location) -> Location) -> Self {
        self.0.location = self.0.location.map(relocate);
        self
    }

    pub fn state(&self) -> SqlState {
        self.0.state
    }

    pub fn message(&self) -> &str {
        &self.0.message
    }

    pub fn hint(&self) -> Option<&str> {
        self.0.hint.as_deref()
    }

    /// Returns the value that caused the error. Show it only to users who may read the data.
    pub fn value(&self) -> Option<&str> {
        self.0.value.as_deref()
    }

    pub fn location(&self) -> Option<Location> {
        self.0.location
    }
}

impl fmt::Display for Details {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(Location { line, column }) = self.location {
            write!(f, "line {line}, column {column}: ")?;
        }
        f.write_str(&self.message)?;
        match &self.hint {
            Some(hint) => write!(f, "; {hint}"),
            None => Ok(()),
        }
    }
}

macro_rules! states {
    ($($name:ident = $code:literal,)*) => {
        /// An error condition, named as in the appendix "PostgreSQL Error Codes".
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum SqlState {
            $($name,)*
        }

        impl SqlState {
            /// Returns the SQLSTATE, such as `22012`.
            pub fn code(self) -> &'static str {
                match self {
                    $(Self::$name => $code,)*
                }
            }
        }
    };
}

states! {
    ConnectionFailure = "08006",
    ProtocolViolation = "08P01",
    FeatureNotSupported = "0A000",
    CardinalityViolation = "21000",
    DataException = "22000",
    StringDataRightTruncation = "22001",
    NumericValueOutOfRange = "22003",
    NullValueNotAllowed = "22004",
    InvalidDatetimeFormat = "22007",
    DatetimeFieldOverflow = "22008",
    InvalidTimeZoneDisplacementValue = "22009",
    InvalidUseOfEscapeCharacter = "2200C",
    SubstringError = "22011",
    DivisionByZero = "22012",
    InvalidPrecedingOrFollowingSize = "22013",
    InvalidArgumentForNtileFunction = "22014",
    IntervalFieldOverflow = "22015",
    InvalidArgumentForNthValueFunction = "22016",
    InvalidRegularExpression = "2201B",
    InvalidArgumentForLogarithm = "2201E",
    InvalidArgumentForPowerFunction = "2201F",
    InvalidArgumentForWidthBucketFunction = "2201G",
    InvalidRowCountInLimitClause = "2201W",
    InvalidRowCountInResultOffsetClause = "2201X",
    CharacterNotInRepertoire = "22021",
    InvalidParameterValue = "22023",
    InvalidEscapeSequence = "22025",
    ArraySubscriptError = "2202E",
    InvalidTextRepresentation = "22P02",
    InvalidBinaryRepresentation = "22P03",
    UntranslatableCharacter = "22P05",
    NotNullViolation = "23502",
    ActiveSqlTransaction = "25001",
    ReadOnlySqlTransaction = "25006",
    NoActiveSqlTransaction = "25P01",
    InFailedSqlTransaction = "25P02",
    IdleInTransactionSessionTimeout = "25P03",
    InvalidSqlStatementName = "26000",
    InvalidAuthorizationSpecification = "28000",
    InvalidPassword = "28P01",
    InvalidCursorName = "34000",
    ExternalRoutineException = "38000",
    InvalidSavepointSpecification = "3B001",
    InvalidCatalogName = "3D000",
    InvalidSchemaName = "3F000",
    InsufficientPrivilege = "42501",
    SyntaxError = "42601",
    InvalidName = "42602",
    NameTooLong = "42622",
    DuplicateColumn = "42701",
    AmbiguousColumn = "42702",
    UndefinedColumn = "42703",
    UndefinedObject = "42704",
    DuplicateObject = "42710",
    DuplicateAlias = "42712",
    AmbiguousFunction = "42725",
    GroupingError = "42803",
    DatatypeMismatch = "42804",
    WrongObjectType = "42809",
    CannotCoerce = "42846",
    UndefinedFunction = "42883",
    UndefinedTable = "42P01",
    UndefinedParameter = "42P02",
    DuplicateCursor = "42P03",
    DuplicatePreparedStatement = "42P05",
    DuplicateTable = "42P07",
    AmbiguousParameter = "42P08",
    AmbiguousAlias = "42P09",
    InvalidColumnReference = "42P10",
    InvalidTableDefinition = "42P16",
    InvalidObjectDefinition = "42P17",
    IndeterminateDatatype = "42P18",
    InvalidRecursion = "42P19",
    WindowingError = "42P20",
    OutOfMemory = "53200",
    TooManyConnections = "53300",
    ConfigurationLimitExceeded = "53400",
    ProgramLimitExceeded = "54000",
    StatementTooComplex = "54001",
    TooManyColumns = "54011",
    TooManyArguments = "54023",
    ObjectNotInPrerequisiteState = "55000",
    CantChangeRuntimeParam = "55P02",
    QueryCanceled = "57014",
    AdminShutdown = "57P01",
    CannotConnectNow = "57P03",
    IoError = "58030",
    SnapshotTooOld = "72000",
    InternalError = "XX000",
    DataCorrupted = "XX001",
}
