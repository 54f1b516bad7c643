# Three members for development, without TLS and users.
x-member: &member
  image: cairn:${CAIRN_VERSION:?set it to the version that docker load has printed}
  restart: unless-stopped
  healthcheck:
    test: [CMD, cairn, endpoint, health]
    interval: 5s

x-settings: &settings
  CAIRN_CLUSTER_SECRET: ${CAIRN_CLUSTER_SECRET:?set it to the output of cairn secret new}
  ETCD_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_AUTOPILOT: "true"
  ETCD_AUTO_COMPACTION_RETENTION: 1h

services:
  m1:
    <<: *member
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["m1:/var/lib/cairn"]
    environment:
      <<: *settings
      ETCD_NAME: m1
      ETCD_ADVERTISE_CLIENT_URLS: http://m1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m1:2380
  m2:
    <<: *member
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["m2:/var/lib/cairn"]
    environment:
      <<: *settings
      ETCD_NAME: m2
      ETCD_ADVERTISE_CLIENT_URLS: http://m2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
  m3:
    <<: *member
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["m3:/var/lib/cairn"]
    environment:
      <<: *settings
      ETCD_NAME: m3
      ETCD_ADVERTISE_CLIENT_URLS: http://m3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380

volumes:
  m1:
  m2:
  m3:
