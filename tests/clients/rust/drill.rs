// etcd-client in the random drill. tests/drill/application.py describes its arguments and its output.
// The library does not retry, and by default does not log in again, so each error leads to a new client.
use etcd_client::{Certificate, Client, ConnectOptions, Identity, TlsOptions, WatchOptions};
use std::{env::args, fs::read, time::Duration};
use tokio::time::{sleep, timeout};

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

const PREFIX: &str = "/app/random/";
const PAUSE: Duration = Duration::from_millis(500);
const TIMEOUT: Duration = Duration::from_secs(5);

async fn connect() -> Outcome<Client> {
    let identity = Identity::from_pem(read("library.pem")?, read("library.key")?);
    let tls = TlsOptions::new()
        .ca_certificate(Certificate::from_pem(read("both.pem")?))
        .identity(identity);
    let options = ConnectOptions::new()
        .with_tls(tls)
        .with_user("app", "first");
    let urls: Vec<String> = args().skip(2).collect();
    Ok(timeout(TIMEOUT, Client::connect(urls, Some(options))).await??)
}

async fn put(number: &mut i64) -> Outcome {
    let mut client = connect().await?;
    loop {
        *number += 1;
        let key = format!("{PREFIX}rust/{number}");
        let response = timeout(TIMEOUT, client.put(key.as_str(), "v", None)).await??;
        let revision = response.header().ok_or("no header")?.revision();
        println!("put {key} {revision}");
        sleep(PAUSE).await;
    }
}

async fn watch(watched: &mut i64) -> Outcome {
    let mut client = connect().await?;
    if *watched == 0 {
        let list = timeout(TIMEOUT, client.get(PREFIX, None)).await??;
        *watched = list.header().ok_or("no header")?.revision();
        println!("listed {watched}");
    }
    let options = WatchOptions::new()
        .with_prefix()
        .with_start_revision(*watched + 1);
    let mut watches = client.watch_client().max_decoding_message_size(usize::MAX);
    let mut responses = timeout(TIMEOUT, watches.watch(PREFIX, Some(options))).await??;
    loop {
        let response = responses.message().await?.ok_or("the stream has ended")?;
        if response.canceled() {
            *watched = 0;
            return Err("the watch is canceled".into());
        }
        for event in response.events() {
            *watched = event.kv().ok_or("no key")?.mod_revision();
            println!("event {watched}");
        }
    }
}

async fn lease(id: &mut i64) -> Outcome {
    let ttl: u32 = args().nth(1).ok_or("no TTL")?.parse()?;
    let mut client = connect().await?;
    if *id == 0 {
        let granted = timeout(TIMEOUT, client.lease_grant(ttl.into(), None)).await??;
        *id = granted.id();
    }
    let opened = timeout(TIMEOUT, client.lease_keep_alive(*id)).await?;
    if matches!(&opened, Err(error) if error.to_string().contains("lease not found")) {
        *id = 0;
    }
    let (mut keeper, mut responses) = opened?;
    loop {
        keeper.keep_alive().await?;
        let response = timeout(TIMEOUT, responses.message()).await??;
        if response.ok_or("the stream has ended")?.ttl() <= 0 {
            *id = 0;
            return Err("the lease has expired".into());
        }
        println!("renewed {id}");
        sleep(Duration::from_secs(ttl.into()) / 3).await;
    }
}

async fn repeat(name: &str, activity: impl AsyncFn(&mut i64) -> Outcome) {
    let mut state = 0;
    loop {
        if let Err(error) = activity(&mut state).await {
            println!("failed {name} {:?}", error.to_string());
        }
        sleep(PAUSE).await;
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    tokio::join!(
        repeat("put", put),
        repeat("watch", watch),
        repeat("lease", lease)
    );
}
