//! Parser entry points shared by these tests and the `fuzz` targets. Each returns whether the input
//! was accepted.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use security::mapping::MappingRules;
use security::sasl::oauth::{Expected, KeySet, Token, TokenError, Unsecured};
use security::sasl::scram::{Credential, Hash, InitialUser};
use security::sasl::{
    Accounts, ClientExchange, Mechanism, Proved, Refusal, ScramAccount, ServerExchange, Step, jaas,
};

const NOW_MS: i64 = 100_000;

struct Ann;

impl Accounts for Ann {
    fn has_password(&self, user: &str, password: &str) -> bool {
        (user, password) == ("ann", "pw")
    }

    fn scram(&self, hash: Hash, name: &str, _: bool) -> ScramAccount {
        let credential = Credential::decoy(hash, b"secret", name);
        ScramAccount { credential, others: Vec::new(), proved: Proved::user(name) }
    }

    fn bearer(&self, token: &str) -> Result<Proved, TokenError> {
        let rules = Unsecured {
            subject_claim: "sub".to_owned(),
            scope_claim: "scope".to_owned(),
            required_scopes: vec!["read".to_owned()],
            clock_skew_ms: 30_000,
        };
        rules.check(token, NOW_MS)
    }

    /// Ticket parsing is tested in the `kerberos` crate.
    fn ticket(&self, _: &[u8]) -> Result<Step, Refusal> {
        Err(Refusal::new("", "Ann has no Kerberos principal"))
    }
}

fn lines(data: &[u8]) -> impl Iterator<Item = &[u8]> {
    data.split(|byte| *byte == b'\n')
}

/// Feeds client messages, one per line, to each mechanism. SCRAM must never authenticate, and PLAIN
/// only as Ann. SCRAM input counts as accepted if its first message parses.
pub(crate) fn client_messages(data: &[u8]) -> bool {
    let is_accepted = |mechanism: &Mechanism| {
        let mut exchange = ServerExchange::new(*mechanism, "def".to_owned());
        for message in lines(data) {
            match exchange.step(message, &Ann) {
                Ok(Step::Continue(next, _)) => exchange = next,
                Ok(Step::Complete(proved, _)) => {
                    assert!(*mechanism == Mechanism::OauthBearer || proved == Proved::user("ann"));
                    assert!(mechanism.scram_hash().is_none());
                    return true;
                }
                // The error has a user name if the first message was parsed.
                Err(refusal) => {
                    return mechanism.scram_hash().is_some() && !refusal.user.is_empty();
                }
            }
        }
        false
    };
    Mechanism::ALL.into_iter().filter(is_accepted).count() > 0
}

/// Feeds broker messages, one per line, to a SCRAM client, which must never complete. Input counts
/// as accepted if the client answers the first message.
pub(crate) fn broker_messages(data: &[u8]) -> bool {
    let mut exchange = ClientExchange::scram(Hash::Sha256, "ann", "pw", false, "abc");
    assert!(exchange.step(b"").is_ok());
    let responses = lines(data).map_while(|message| exchange.step(message).ok());
    responses.inspect(|response| assert!(response.is_some())).count() > 0
}

/// Builds a token from a header line and a claims line, and parses it.
pub(crate) fn token(data: &[u8]) -> bool {
    let parts: Vec<String> = lines(data).map(|part| BASE64.encode(part)).collect();
    Ann.bearer(&format!("{}.", parts.join("."))).is_ok()
}

/// Parses a JWKS document, which must reject a forged signature. Counts as accepted if a key was
/// tried.
pub(crate) fn key_set(data: &[u8]) -> bool {
    let Ok(keys) = KeySet::parse(data) else { return false };
    let subject_claim = "sub".to_owned();
    let rules = Expected { issuer: None, audiences: Vec::new(), clock_skew_ms: 0, subject_claim };
    let has_key = |(algorithm, length): &(&str, usize)| {
        let header = BASE64.encode(format!(r#"{{"alg":"{algorithm}"}}"#));
        let token = format!("{header}.e30.{}", BASE64.encode(vec![7; *length]));
        let error = rules.check(&token, &keys, NOW_MS).err();
        assert!(matches!(error, Some(TokenError::Signature | TokenError::UnknownKey)), "{error:?}");
        Token::parse(&token).is_ok_and(|token| !keys.lacks_key_of(&token))
    };
    [("RS256", 256), ("PS512", 256), ("ES256", 64), ("ES384", 96)]
        .into_iter()
        .filter(has_key)
        .count()
        > 0
}

/// Parses `sasl.jaas.config` or a JAAS file. Parsed entries must round-trip.
pub(crate) fn jaas_text(data: &[u8]) -> bool {
    let text = String::from_utf8_lossy(data);
    let of_file = jaas::parse_file(&text).unwrap_or_default().into_values().flatten();
    let entries = jaas::parse(&text).into_iter().chain(of_file);
    entries.inspect(|entry| assert_eq!(jaas::parse(&entry.to_text()).as_ref(), Ok(entry))).count()
        > 0
}

/// `ssl.principal.mapping.rules`, and a subject on the last line.
pub(crate) fn mapping_rules(data: &[u8]) -> bool {
    let text = String::from_utf8_lossy(data);
    let (rules, subject) = text.rsplit_once('\n').unwrap_or((&text, ""));
    rules.parse::<MappingRules>().is_ok_and(|rules| rules.name_of(subject).is_some())
}

pub(crate) fn initial_users(data: &[u8]) -> bool {
    InitialUser::parse_list(&String::from_utf8_lossy(data)).is_ok()
}
