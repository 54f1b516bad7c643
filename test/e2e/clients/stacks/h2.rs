//! Uses the v3 API with h2, the HTTP/2 library below tonic and etcd-client. The argument is the
//! address. The numbers of fields are those of etcd's rpc.proto.
use bytes::{Buf, Bytes, BytesMut};
use h2::client::{ResponseFuture, SendRequest};
use prost::encoding::{self as proto, WireType};

fn text(field: u32, value: impl AsRef<[u8]>) -> Vec<u8> {
    let mut out = vec![];
    proto::bytes::encode(field, &value.as_ref().to_vec(), &mut out);
    out
}

fn number(field: u32, value: u64) -> Vec<u8> {
    let mut out = vec![];
    proto::uint64::encode(field, &value, &mut out);
    out
}

/// Returns all values at a path of fields. Numbers become decimal text.
fn find(mut message: Bytes, path: &[u32]) -> Vec<String> {
    let mut out = vec![];
    while !message.is_empty() {
        let (field, kind) = proto::decode_key(&mut message).unwrap();
        let n = proto::decode_varint(&mut message).unwrap();
        let value = match kind {
            WireType::Varint => n.to_string().into(),
            _ => message.split_to(n as usize),
        };
        if path == [field] {
            out.push(String::from_utf8(value.to_vec()).unwrap());
        } else if path[0] == field {
            out.extend(find(value, &path[1..]));
        }
    }
    out
}

struct Call {
    requests: h2::SendStream<Bytes>,
    coming: ResponseFuture,
    response: Option<http::Response<h2::RecvStream>>,
    unread: BytesMut,
}

impl Call {
    fn send(&mut self, fields: &[Vec<u8>]) {
        let body = fields.concat();
        let message = [&[0][..], &(body.len() as u32).to_be_bytes(), &body].concat();
        self.requests.send_data(message.into(), false).unwrap();
    }

    /// Ends the requests with an empty frame.
    fn end(&mut self) {
        self.requests.send_data(Bytes::new(), true).unwrap();
    }

    /// Returns the next message or, after the last one, the code of the status.
    async fn next(&mut self) -> Result<Bytes, String> {
        if self.response.is_none() {
            self.response = Some((&mut self.coming).await.unwrap());
        }
        let response = self.response.as_mut().unwrap();
        if let Some(code) = response.headers().get("grpc-status") {
            return Err(code.to_str().unwrap().into());
        }
        let body = response.body_mut();
        loop {
            let size = 5 + self.unread.get(1..5).map_or(0, |mut b| b.get_u32() as usize);
            if self.unread.len() >= size {
                return Ok(self.unread.split_to(size).freeze().slice(5..));
            }
            match body.data().await.transpose().unwrap() {
                Some(data) => {
                    body.flow_control().release_capacity(data.len()).unwrap();
                    self.unread.extend_from_slice(&data);
                }
                None => {
                    let trailers = body.trailers().await.unwrap().unwrap();
                    return Err(trailers["grpc-status"].to_str().unwrap().into());
                }
            }
        }
    }
}

struct Client(SendRequest<Bytes>);

impl Client {
    async fn open(&self, method: &str) -> Call {
        let request = http::Request::post(format!("http://localhost/etcdserverpb.{method}"))
            .header("te", "trailers")
            .header("content-type", "application/grpc");
        let mut sender = self.0.clone().ready().await.unwrap();
        let (coming, requests) = sender.send_request(request.body(()).unwrap(), false).unwrap();
        Call { requests, coming, response: None, unread: BytesMut::new() }
    }

    async fn call(&self, method: &str, fields: &[Vec<u8>]) -> Result<Bytes, String> {
        let mut call = self.open(method).await;
        call.send(fields);
        call.end();
        let answer = call.next().await?;
        assert_eq!(call.next().await.unwrap_err(), "0");
        Ok(answer)
    }

    async fn put(&self, key: &str, value: &str) -> Result<Bytes, String> {
        self.call("KV/Put", &[text(1, key), text(2, value)]).await
    }
}

async fn keys(c: &Client) -> Result<(), String> {
    c.put("a", "one").await?;
    assert_eq!(find(c.call("KV/Range", &[text(1, "a")]).await?, &[2, 5]), ["one"]);
    let value_is_one = [number(2, 3), text(3, "a"), text(7, "one")].concat();
    let put = text(2, [text(1, "a"), text(2, "two")].concat());
    assert_eq!(find(c.call("KV/Txn", &[text(1, value_is_one), text(2, put)]).await?, &[2]), ["1"]);
    Ok(())
}

async fn keep_alive(c: &Client) -> Result<(), String> {
    let lease = find(c.call("Lease/LeaseGrant", &[number(1, 60)]).await?, &[2]);
    let mut stream = c.open("Lease/LeaseKeepAlive").await;
    for _ in 0..100 {
        stream.send(&[number(1, lease[0].parse().unwrap())]);
        assert_eq!(find(stream.next().await?, &[3]), ["60"]);
    }
    stream.end();
    assert_eq!(stream.next().await.unwrap_err(), "0");
    Ok(())
}

async fn large_values(c: &Client) -> Result<(), String> {
    let large = "9876543210".repeat(100_000);
    let range = [text(1, "large/"), text(2, "large0")];
    let mut watch = c.open("Watch/Watch").await;
    watch.send(&[text(1, range.concat())]);
    assert_eq!(find(watch.next().await?, &[3]), ["1"]);
    for i in 0..20 {
        c.put(&format!("large/{i}"), &large).await?;
        assert!(find(watch.next().await?, &[11, 2, 5]) == [large.as_str()]);
    }
    drop(watch); // resets the stream
    assert!(find(c.call("KV/Range", &range).await?, &[2, 5]) == [large.as_str(); 20]);
    Ok(())
}

async fn errors(c: &Client) {
    assert_eq!(c.put("", "").await.unwrap_err(), "3");
    assert_eq!(c.put("a", &"x".repeat(1_700_000)).await.unwrap_err(), "3");
    assert_eq!(c.put("a", &"x".repeat(3_000_000)).await.unwrap_err(), "8");
    assert_eq!(c.call("KV/None", &[]).await.unwrap_err(), "12");
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let socket = tokio::net::TcpStream::connect(std::env::args().nth(1).unwrap()).await?;
    socket.set_nodelay(true)?;
    // An unread event must not take the whole window of the connection.
    let mut builder = h2::client::Builder::new();
    let (sender, conn) = builder.initial_connection_window_size(1 << 20).handshake(socket).await?;
    tokio::spawn(conn);
    let c = Client(sender);
    keys(&c).await?;
    keep_alive(&c).await?;
    large_values(&c).await?;
    errors(&c).await;
    Ok(keys(&c).await?)
}
