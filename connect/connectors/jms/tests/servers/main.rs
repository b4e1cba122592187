//! The connectors against ActiveMQ Artemis, with its own JMS client on the other side.

/// Makes two tests of each of these functions, one for each protocol.
macro_rules! by_both {
    ($($name:ident),* $(,)?) => {$(
        mod $name {
            #[tokio::test]
            async fn amqp() {
                crate::with_timeout(super::$name("amqp")).await;
            }

            #[tokio::test]
            async fn stomp() {
                crate::with_timeout(super::$name("stomp")).await;
            }
        }
    )*};
}

mod jms;

async fn with_timeout(test: impl Future<Output = anyhow::Result<()>>) {
    let ended = tokio::time::timeout(2 * e2e::platform::DEADLINE, test).await;
    ended.expect("the test does not end").unwrap();
}
