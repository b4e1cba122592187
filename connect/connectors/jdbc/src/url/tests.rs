use proptest::prelude::*;

use super::*;

#[test]
fn url_parsing_matches_jdbc_drivers() {
    let url =
        Url::parse(" JDBC:PostgreSQL://[::1]:6432/my%20shop?user=a&password=b%26c+d").unwrap();
    assert_eq!(
        (url.database_kind, url.host.as_str(), url.port),
        (DatabaseKind::Postgres, "::1", 6432)
    );
    assert_eq!(url.database.as_deref(), Some("my shop"));
    assert_eq!(url.password, Some(Secret("b&c d".into())));
    let url = Url::parse("jdbc:mariadb://me:p@ss@db/shop?serverTimezone=UTC").unwrap();
    assert_eq!((url.database_kind, url.host.as_str(), url.port), (DatabaseKind::MySql, "db", 3306));
    assert_eq!(url.password, Some(Secret("p@ss".into())));
}

#[test]
fn tls_mode_is_at_least_as_strict_as_url() {
    for (url, mode) in [
        ("postgresql://h/d", TlsMode::Prefer),
        ("postgresql://h/d?ssl", TlsMode::VerifyHost),
        ("postgresql://h/d?ssl=true&sslmode=require", TlsMode::Require),
        ("postgresql://h/d?sslmode=require&sslrootcert=ca.pem", TlsMode::VerifyAuthority),
        ("mysql://h/d?useSSL=false", TlsMode::Disable),
        ("mysql://h/d?useSsl=TRUE", TlsMode::Require),
        ("mysql://h/d?useSSL=false&requireSSL=true", TlsMode::Require),
        ("mysql://h/d?useSSL=true&verifyServerCertificate=true", TlsMode::VerifyHost),
        ("mysql://h/d?sslMode=VERIFY_IDENTITY", TlsMode::VerifyHost),
    ] {
        assert_eq!(Url::parse(&format!("jdbc:{url}")).unwrap().tls.mode, mode, "{url}");
    }
}

#[test]
fn rejects_unsupported_options() {
    for (url, error) in [
        ("jdbc:oracle:thin:@h:1521:d", UrlError::Scheme),
        ("jdbc:postgresql://h/d?user=bob;password=secret", UrlError::Escapes),
        ("jdbc:postgresql://h/d?user=bob?Password=secret", UrlError::Escapes),
        ("jdbc:postgresql://h/d?socketTimeout=long", UrlError::Value("socketTimeout")),
        ("jdbc:postgresql://a,b/d", UrlError::Server),
        ("jdbc:postgresql://h/d?sslcert=c", UrlError::Unsupported("sslcert".into())),
        ("jdbc:postgresql://h/d?sslmode=yes", UrlError::Value("sslmode")),
        ("jdbc:postgresql://h/d?sslmode=verify-ca", UrlError::NoAuthority),
    ] {
        assert_eq!(Url::parse(url), Err(error));
    }
}

proptest! {
    #![proptest_config(crate::seeded())]

    #[test]
    fn never_exposes_password(password in "(XYZ|12|[/?&=:;%ž ]){1,6}", form in 0..4usize) {
        let url = [
            format!("jdbc:mysql://me:{password}@h/d"),
            format!("jdbc:mysql://h/d?password={password}&user=me"),
            format!("jdbc:mysql://h/d;password={password}"),
            format!("jdbc:mysql://h;password={password}"),
        ];
        let read = Url::parse(&url[form]);
        let displayed = format!("{read:?}");
        prop_assert!(!displayed.contains("XYZ"), "{}", displayed);
    }
}
