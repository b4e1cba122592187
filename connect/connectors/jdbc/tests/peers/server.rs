//! One server of each kind for all tests, on a free loopback port. It ends with this process, however that ends.

use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

/// Runs the server until standard input closes, which it does when the tests' process is gone.
const GUARD: &str =
    r#""$@" >log 2>&1 </dev/null & read -r _; kill -$SIGNAL $!; wait; rm -rf "$PWD""#;

/// PostgreSQL refuses to run as root.
const NOBODY: u32 = 65534;

pub(crate) static POSTGRES: LazyLock<Server> = LazyLock::new(postgres);
pub(crate) static MYSQL: LazyLock<Server> = LazyLock::new(mysql);

pub(crate) struct Server {
    pub(crate) port: u16,
    /// With `log`, and `ca.pem`, which has signed the server's certificate for the name `localhost`.
    pub(crate) dir: PathBuf,
    _guard: Child,
}

fn postgres() -> Server {
    let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let bin = versions
        .map(|version| version.path().join("bin"))
        .filter(|bin| bin.join("initdb").exists())
        .max();
    let (bin, dir) = (bin.expect("install the package postgresql-15"), folder());
    prepare(&dir, &bin.join("initdb"), "-D data -U admin -A trust -E UTF8 --locale=C --no-sync");
    write(
        &dir.join("data/pg_hba.conf"),
        "host all admin 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n",
    );
    let options = "-D data -h 127.0.0.1 -c unix_socket_directories= -c fsync=off -c max_prepared_transactions=4 -c ssl=on \
        -c ssl_cert_file=../server.pem -c ssl_key_file=../server.key";
    serve(dir, &bin.join("postgres"), options, "QUIT")
}

fn mysql() -> Server {
    let dir = folder();
    let common =
        format!("--no-defaults --datadir={}/data --innodb-buffer-pool-size=32M", dir.display());
    let (program, own) = if let Some(program) = std::env::var_os("MYSQLD") {
        prepare(&dir, Path::new(&program), &format!("{common} --initialize-insecure"));
        (PathBuf::from(program), "--mysqlx=OFF --skip-log-bin")
    } else {
        let options = format!(
            "{common} --innodb-log-file-size=8M --auth-root-authentication-method=normal --skip-test-db"
        );
        prepare(&dir, Path::new("mariadb-install-db"), &options);
        (PathBuf::from("/usr/sbin/mariadbd"), "--innodb-log-file-size=8M")
    };
    let options = format!(
        "{common} {own} --bind-address=127.0.0.1 --socket=socket --performance-schema=OFF --innodb-flush-log-at-trx-commit=0 \
         --character-set-server=utf8mb4 --default-time-zone=+00:00 --ssl-cert={0}/server.pem --ssl-key={0}/server.key",
        dir.display()
    );
    serve(dir, &program, &options, "KILL")
}

fn owner() -> Option<u32> {
    rustix::process::getuid().is_root().then_some(NOBODY)
}

fn folder() -> PathBuf {
    let dir = tempfile::Builder::new().prefix("jdbc-").tempdir().unwrap().keep();
    chown(&dir, owner(), owner()).unwrap();
    let authority = |name: &str| {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, name);
        let authority = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
        write(&dir.join(name), &authority.pem());
        authority
    };
    authority("stranger.pem");
    let (key, params) =
        (KeyPair::generate().unwrap(), CertificateParams::new(["localhost".to_owned()]).unwrap());
    write(&dir.join("server.pem"), &params.signed_by(&key, &authority("ca.pem")).unwrap().pem());
    write(&dir.join("server.key"), &key.serialize_pem());
    dir
}

fn write(file: &Path, text: &str) {
    std::fs::write(file, text).unwrap();
    std::fs::set_permissions(file, PermissionsExt::from_mode(0o600)).unwrap();
    chown(file, owner(), owner()).unwrap();
}

fn command(dir: &Path, program: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir(dir).env("TMPDIR", dir);
    if let Some(user) = owner() {
        command.uid(user).gid(user);
    }
    command
}

fn prepare(dir: &Path, program: &Path, options: &str) {
    let output = command(dir, program).args(options.split_whitespace()).output();
    let output = output.unwrap_or_else(|error| {
        panic!(
            "{}: {error}; install postgresql-15, mariadb-server-core and mariadb-client-core",
            program.display()
        )
    });
    assert!(output.status.success(), "{} has failed: {output:?}", program.display());
}

fn serve(dir: PathBuf, program: &Path, options: &str, signal: &str) -> Server {
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let mut guard = command(&dir, Path::new("sh"));
    guard
        .args(["-c", GUARD, "guard"])
        .arg(program)
        .args(options.split_whitespace())
        .arg(format!("--port={port}"));
    guard
        .env("SIGNAL", signal)
        .process_group(0)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    Server { port, dir, _guard: guard.spawn().unwrap() }
}
