//! Public API compatibility. Enums are matched exhaustively, so a new variant fails to compile.

use broker::StartError;

const _: fn(StartError) = |error| match error {
    StartError::Properties(_)
    | StartError::Listen(_)
    | StartError::LogDir(_)
    | StartError::Identity(_)
    | StartError::Metadata(_)
    | StartError::Voters(_)
    | StartError::Roles(_)
    | StartError::ClusterId(_)
    | StartError::Disk(_)
    | StartError::Failed(_)
    | StartError::Thread(_) => {}
};
