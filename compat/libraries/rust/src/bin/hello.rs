use etcd_client::{Client, Error, WatchOptions};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let mut c = Client::connect(["localhost:2379"], None).await?;
    let prefix = WatchOptions::new().with_prefix();
    let mut changes = c.watch("app/", Some(prefix)).await?;
    changes.message().await?; // the server confirms the watch

    c.put("app/color", "blue", None).await?;
    for kv in c.get("app/color", None).await?.kvs() {
        println!("color: {}", kv.value_str()?);
    }

    while let Some(response) = changes.message().await? {
        for kv in response.events().iter().filter_map(|event| event.kv()) {
            println!("{} is now {}", kv.key_str()?, kv.value_str()?);
        }
    }
    Ok(())
}
