// Arguments: URL CA CERTIFICATE KEY
use etcd_client::{
    Certificate, Client, ConnectOptions, Identity, LockOptions, PutOptions, TlsOptions,
};
use std::fs::read;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().collect();
    let tls = TlsOptions::new()
        .ca_certificate(Certificate::from_pem(read(&args[2])?))
        .identity(Identity::from_pem(read(&args[3])?, read(&args[4])?));
    let options = ConnectOptions::new()
        .with_tls(tls)
        .with_user("alice", "secret");
    let mut client = Client::connect([&args[1]], Some(options)).await?;
    let mut events = client.watch("/key", None).await?;
    events.message().await?.ok_or("the watch was not created")?;
    let lease = client.lease_grant(3600, None).await?.id();
    let leased = LockOptions::new().with_lease(lease);
    let lock = client.lock("/lock", Some(leased)).await?;
    let leased = PutOptions::new().with_lease(lease);
    client.put("/key", "hello", Some(leased)).await?;
    client.unlock(lock.key()).await?;
    let response = events.message().await?.ok_or("the watch ended")?;
    let watched = response.events()[0].kv().ok_or("no key")?;
    println!("watched {}", watched.value_str()?);
    let found = client.get("/key", None).await?;
    println!("read {}", found.kvs()[0].value_str()?);
    println!("denied {:?}", client.put("other", "", None).await);
    Ok(())
}
