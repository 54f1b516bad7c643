//! The driver of etcd-client. `doc.go` of the tests has the commands.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_client::{
    Certificate, Client, Compare, CompareOp, ConnectOptions, KeyValue, LeaderKey, PutOptions,
    ResignOptions, TlsOptions, Txn, TxnOp, WatchOptions,
};
use tokio::time::sleep;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[derive(Clone, Default)]
struct Holder {
    lease: i64,
    lock: Vec<u8>,
    leader: Option<LeaderKey>,
}

#[derive(Clone)]
struct Jobs {
    client: Client,
    holders: Arc<Mutex<HashMap<String, Holder>>>,
}

fn value(kv: Option<&KeyValue>) -> Result<String> {
    Ok(kv.ok_or("no such key")?.value_str()?.to_owned())
}

impl Jobs {
    fn holder<T>(&self, key: &str, name: &str, access: impl FnOnce(&mut Holder) -> T) -> T {
        let mut holders = self.holders.lock().expect("no task panics");
        access(holders.entry(format!("{key}{name}")).or_default())
    }

    /// A holder that tries again keeps its lease, or it would wait behind its own first attempt.
    async fn lease_of(&mut self, key: &str, name: &str) -> Result<i64> {
        if self.holder(key, name, |h| h.lease) == 0 {
            let lease = self.client.lease_grant(600, None).await?.id();
            self.holder(key, name, |h| h.lease = lease);
        }
        Ok(self.holder(key, name, |h| h.lease))
    }

    async fn run(&mut self, words: &[&str]) -> Result<String> {
        match *words {
            ["put", key, new] => drop(self.client.put(key, new, None).await?),
            ["get", key] => return value(self.client.get(key, None).await?.kvs().first()),
            ["swap", key, old, new] => {
                let txn = Txn::new()
                    .when([Compare::value(key, CompareOp::Equal, old)])
                    .and_then([TxnOp::put(key, new, None)]);
                return Ok(self.client.txn(txn).await?.succeeded().to_string());
            }
            ["follow", key] => {
                let (client, key) = (self.client.clone(), key.to_owned());
                forever(move || follow(client.clone(), key.clone()));
            }
            ["register", key] => {
                let lease = self.client.lease_grant(60, None).await?.id();
                let options = PutOptions::new().with_lease(lease);
                self.client.put(key, "here", Some(options)).await?;
                let client = self.client.clone();
                forever(move || renew(client.clone(), lease));
            }
            ["lock", key, name] => {
                let lease = self.lease_of(key, name).await?;
                let options = etcd_client::LockOptions::new().with_lease(lease);
                let held = self.client.lock(key, Some(options)).await?;
                self.holder(key, name, |h| h.lock = held.key().to_vec());
            }
            ["unlock", key, name] => {
                let held = self.holder(key, name, |h| h.lock.clone());
                self.client.unlock(held).await?;
            }
            ["campaign", key, name] => {
                let lease = self.lease_of(key, name).await?;
                let mut won = self.client.campaign(key, name, lease).await?;
                self.holder(key, name, |h| h.leader = won.take_leader());
            }
            ["leader", key] => return value(self.client.leader(key).await?.kv()),
            ["resign", key, name] => {
                let held = self.holder(key, name, |h| h.leader.clone());
                let options = ResignOptions::new().with_leader(held.ok_or("no leader")?);
                self.client.resign(Some(options)).await?;
            }
            _ => return Err("unknown command".into()),
        }
        Ok(String::new())
    }
}

/// The library opens no stream again by itself.
fn forever<F: Future<Output = Result<()>> + Send>(job: impl Fn() -> F + Send + 'static) {
    tokio::spawn(async move {
        loop {
            if let Err(error) = job().await {
                println!("failed {error:?}");
            }
            sleep(Duration::from_millis(200)).await;
        }
    });
}

async fn follow(mut client: Client, key: String) -> Result<()> {
    let read = client.get(key.as_str(), None).await?;
    let revision = read.header().ok_or("no header")?.revision();
    let from = WatchOptions::new().with_start_revision(revision + 1);
    let mut stream = client.watch(key, Some(from)).await?;
    while let Some(response) = stream.message().await? {
        if response.compact_revision() != 0 {
            return Err("compacted".into());
        }
        if response.canceled() {
            return Err(response.cancel_reason().into());
        }
        for event in response.events() {
            println!("event {}", value(event.kv())?);
        }
    }
    Ok(())
}

async fn renew(mut client: Client, lease: i64) -> Result<()> {
    let (mut keeper, mut answers) = client.lease_keep_alive(lease).await?;
    loop {
        keeper.keep_alive().await?;
        match answers.message().await? {
            Some(answer) if answer.ttl() > 0 => println!("renewed"),
            Some(_) => return Err("the lease has expired".into()),
            None => return Ok(()),
        }
        sleep(Duration::from_secs(5)).await;
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let args: Vec<String> = std::env::args().collect();
    let [_, endpoints, ca, user, password] = args.as_slice() else {
        return Err("usage: jobs ENDPOINTS CA USER PASSWORD".into());
    };
    let endpoints: Vec<_> = endpoints
        .split(',')
        .map(|e| format!("https://{e}"))
        .collect();
    let options = ConnectOptions::new()
        .with_tls(TlsOptions::new().ca_certificate(Certificate::from_pem(std::fs::read(ca)?)))
        .with_user(user, password)
        .with_auto_token_refresh(true)
        .with_connect_timeout(Duration::from_secs(5))
        .with_keep_alive(Duration::from_secs(10), Duration::from_secs(5));
    let jobs = Jobs {
        client: Client::connect(endpoints, Some(options)).await?,
        holders: Arc::default(),
    };
    tokio::task::spawn_blocking(move || {
        for line in std::io::stdin().lines() {
            let (line, mut jobs) = (line?, jobs.clone());
            tokio::spawn(async move {
                let words: Vec<_> = line.split(' ').collect();
                match jobs.run(&words[1..]).await {
                    Ok(result) => println!("{} ok {result}", words[0]),
                    Err(error) => println!("{} error {error:?}", words[0]),
                }
            });
        }
        Ok(())
    })
    .await?
}
