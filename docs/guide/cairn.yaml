# Configuration of a cairn member: all keys, with their defaults.
# Generated from internal/config/flags/table.go by "make generate".
#
# To change an option, remove the # before its key. Then start the member with
#   cairn --config-file cairn.yaml
# Flags and environment variables are ignored when there is a configuration file.


# Member
# ------

# Name of this member. Each member of a cluster needs a name of its own.
#name: default

# Directory for the data. If not set: <name>.etcd in the working directory.
#data-dir: ""

# Directory for the write-ahead log. If not set: inside the data directory.
#wal-dir: ""

# Keep the memory of this process from being swapped to disk. Linux only.
#memory-mlock: false

# Addresses to listen on for clients.
#listen-client-urls: http://localhost:2379

# Separate addresses for HTTP clients. --listen-client-urls then serves gRPC only.
#listen-client-http-urls: ""

# URLs under which clients reach this member. Required if --listen-client-urls is set.
#advertise-client-urls: http://localhost:2379

# Serve the v2 API.
#enable-v2: true

# Show the keys of the v2 API to v3 clients, below this prefix. An empty prefix removes them again.
#v2-mirror-prefix: ""

# Serve the v3 API as JSON over HTTP.
#enable-grpc-gateway: true

# Serve the web console at /ui/. read-only leaves out all editing. The console needs
# --enable-grpc-gateway.
#console: "true"

# Name of the cluster that the web console shows, such as prod-eu.
#cluster-name: ""

# Colour of the cluster in the web console: stone, blue, green, amber, red or purple.
#cluster-color: ""

# Origins of web pages that may call this member, such as https://console.example. * allows all.
#cors: []

# More host names that HTTP clients may use to reach this member. * allows all.
#host-whitelist: []


# Cluster
# -------

# First members of the cluster, as name=url,name=url. If not set: only this member. Used by the
# first start only.
#initial-cluster: ""

# new: form a new cluster. existing: join a running cluster.
#initial-cluster-state: new

# Name of the cluster. Members with different tokens cannot form a cluster together.
#initial-cluster-token: etcd-cluster

# Addresses to listen on for other members.
#listen-peer-urls: http://localhost:2380

# URLs under which other members reach this member. Used by the first start only.
#initial-advertise-peer-urls: http://localhost:2380

# File with the secret that all members share; 'cairn secret new' makes one. Without a secret or
# certificates, anyone who can reach a peer URL can change all data.
#cluster-secret-file: ""

# Recover after most members are lost: remove all other members and keep all data. Use it for one
# start only.
#force-new-cluster: false

# Set it for one start, and only if a member refuses to start and asks for it. That happens after a
# take-over if an etcd has run on the data, if the directory member/ was replaced, or if cairn's own
# data are missing. keep: go on with the data that cairn has served. again: use the data in member/
# instead, without the writes that only cairn's own data have.
#take-over: ""

# Refuse to add or remove a member if that could cost the cluster its majority.
#strict-reconfig-check: true

# While this member cannot serve, refuse calls and end watches, so that clients retry on other
# members.
#redirect-clients: true

# Maximum number of learners in the cluster. Set it to the same value on all members.
#max-learners: 1

# Time between heartbeats of the leader, in milliseconds.
#heartbeat-interval: 100

# Time without a heartbeat after which a follower starts an election, in milliseconds. If it is not
# set, a majority may replace a silent leader earlier.
#election-timeout: 1000

# Before an election, ask the other members whether this member can win it.
#pre-vote: true

# Close a connection from another member if no data arrive on it for this time.
#raft-read-timeout: 5000000000 # 5s

# Close a connection to another member if that member accepts no data for this time.
#raft-write-timeout: 5000000000 # 5s

# Number of log entries that a member may lack without needing a snapshot.
#snapshot-catchup-entries: 5000

# How often the leader checks that all members have applied the same writes.
#compact-hash-check-time: 60000000000 # 1m

# How often the leader compares the current data of all members. At the same interval, each member
# verifies its own files, also in a cluster of one member. With 0, cairn chooses the interval: the
# larger the database, the longer the interval.
#corrupt-check-time: 0 # 0s

# How often to check whether a downgrade has finished.
#downgrade-check-time: 5000000000 # 5s

# Feature gates of etcd, as name=true,name=false. InitialCorruptCheck, CompactHashCheck and
# SetMemberLocalAddr have an effect.
#feature-gates: ""


# Autopilot
# ---------

# Let the members manage the membership. A member without data bootstraps the cluster, joins it, or
# waits as a spare. The leader adds the members that ask to join.
#autopilot: false

# With --autopilot, bootstrap no cluster after this time, such as 2030-12-17T09:41:00Z.
#found-until: ""

# A member without data joins while the cluster has fewer voters than this number, or fewer than the
# size that the cluster has stored. Otherwise it waits as a spare. 0 means the number of names in
# --initial-cluster.
#cluster-size: 0

# Peer URLs at which autopilot looks for a running cluster, in addition to those in
# --initial-cluster.
#join: ""

# For a spare: how long a voter must be unreachable before the spare replaces it. At least 10s.
#replace-after: 600000000000 # 10m

# Name of the site of this member, such as a data center. A spare does not join if that would give
# its zone a majority of the voters that the zone did not have before.
#zone: ""

# Priority of this member for the leadership. The healthy voter with the highest priority becomes
# the leader. Also works without --autopilot.
#leader-priority: 0


# Disk space and history
# ----------------------

# Maximum size of the database, in bytes or with a unit such as 8GiB. When it is reached, writes
# fail. 0 means 2 GiB, a negative number no limit.
#quota-backend-bytes: 2147483648

# Memory that the member plans with, such as 8GiB. Values that do not fit are read from the disk. 0
# means the limit of the container (cgroup), or else half of the machine's memory, but at most
# GOMEMLIMIT.
#memory-limit: 0

# Which old revisions of keys to delete automatically. periodic: all that are older than a time.
# revision: all except the newest ones.
#auto-compaction-mode: periodic

# Which revisions to keep: those of the last hours, or of a duration such as 30m or 7d (periodic),
# or a number of revisions (revision). 0 keeps all.
#auto-compaction-retention: "0"


# Archive
# -------

# Copy each write to s3://BUCKET/PREFIX, or to a directory that all members share, so that cairn
# restore can restore any second. S3 takes the usual AWS_ variables.
#archive: ""

# File with the key that encrypts the archive; 'cairn archive key' makes one. The value none turns
# encryption off. Required with --archive.
#archive-key-file: ""

# How far back a restore can go, such as 30d or 12h.
#archive-keep: 7d

# Time between two uploads, at most 30s.
#archive-every: 1000000000 # 1s

# How long this member keeps changed and deleted values on its disk, such as 24h, so that cairn undo
# works after a compaction. At most 365d. With 0, the member saves no new changes.
#history-keep: 0s


# Limits of requests and connections
# ----------------------------------

# Maximum size of a request, in bytes or with a unit such as 4MiB.
#max-request-bytes: 1572864

# Maximum number of operations in a transaction.
#max-txn-ops: 128

# Maximum number of concurrent gRPC streams on a connection.
#max-concurrent-streams: 100000

# Has no effect: cairn always uses its own gRPC server. The value standard logs a warning.
#rpc-server: lean

# Minimum time between pings from a gRPC client. Clients that ping more often are disconnected.
#grpc-keepalive-min-time: 5000000000 # 5s

# Time between pings to an idle gRPC client.
#grpc-keepalive-interval: 7200000000000 # 2h

# Close a connection if a ping is not answered within this time.
#grpc-keepalive-timeout: 20000000000 # 20s

# Time between progress notifications on an idle watch.
#watch-progress-notify-interval: 600000000000 # 10m


# Users and audit log
# -------------------

# Type of login tokens: simple, or jwt with options, such as
# jwt,pub-key=a.pub,priv-key=a.pem,sign-method=RS256,ttl=10m.
#auth-token: simple

# Seconds after its last use until a simple token expires.
#auth-token-ttl: 300

# Cost of hashing a password with bcrypt, from 4 to 31. Each step doubles the time.
#bcrypt-cost: 10

# File that records who did what. If not set: no audit log.
#audit-log: ""

# What to record. admin: changes of users, roles and members, and backups. writes: also writes of
# keys and leases. all: also reads.
#audit-log-level: writes

# Rotate the audit log when it reaches this size, in MiB or with a unit such as 1GiB.
#audit-log-max-size: 100

# Number of rotated audit logs to keep.
#audit-log-max-backups: 10

# Days to keep rotated audit logs. 0 means no limit.
#audit-log-max-age: 0

# Compress rotated audit logs with gzip.
#audit-log-compress: false


# TLS for clients
# ---------------

client-transport-security:
  # TLS certificate that clients see, as a PEM file.
  #cert-file: ""

  # Private key of --cert-file.
  #key-file: ""

  # Require a certificate from clients. Its common name (CN) is the name of the user.
  #client-cert-auth: false

  # CA certificates for client certificates. If set, clients must show a certificate from one of
  # these CAs.
  #trusted-ca-file: ""

  # Accept only client certificates whose common name (CN) is in this list.
  #allowed-cn: []

  # Accept only client certificates for a host name in this list.
  #allowed-hostname: []

  # List of revoked client certificates (CRL).
  #client-crl-file: ""

  # Certificate that a proxy shows to members. If not set: --cert-file.
  #client-cert-file: ""

  # Private key of --client-cert-file.
  #client-key-file: ""

  # Create a self-signed certificate for clients if --cert-file is not set.
  #auto-tls: false


# TLS between members
# -------------------

peer-transport-security:
  # TLS certificate that other members see, as a PEM file.
  #cert-file: ""

  # Private key of --peer-cert-file.
  #key-file: ""

  # Require a certificate from other members.
  #client-cert-auth: false

  # CA certificates for the certificates of members. If set, other members must show a certificate
  # from one of these CAs.
  #trusted-ca-file: ""

  # Accept only members whose certificate has a common name (CN) in this list.
  #allowed-cn: []

  # Accept only members whose certificate is for a host name in this list.
  #allowed-hostname: []

  # Do not check that a member connects from an address that its certificate names.
  #skip-client-san-verification: false

  # List of revoked certificates of members (CRL).
  #crl-file: ""

  # Certificate for connections to other members. If not set: --peer-cert-file.
  #client-cert-file: ""

  # Private key of --peer-client-cert-file.
  #client-key-file: ""

  # Create a self-signed certificate for members if --peer-cert-file is not set.
  #auto-tls: false


# TLS for clients and members
# ---------------------------

# Lowest version of TLS to accept: TLS1.2 or TLS1.3.
#tls-min-version: TLS1.2

# Highest version of TLS to accept: TLS1.2 or TLS1.3. If not set: no limit.
#tls-max-version: ""

# Cipher suites of TLS 1.2, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, separated by commas. If
# not set: all that are secure.
#cipher-suites: []

# Years until the certificates of --auto-tls and --peer-auto-tls expire.
#self-signed-cert-validity: 1


# Logs, metrics and health checks
# -------------------------------

# Lowest level of log lines to write: debug, info, warn, error, panic or fatal.
#log-level: info

# Format of the log: json or console. If not set: short lines on a terminal, json elsewhere.
#log-format: ""

# Where to write the log: stderr, stdout, systemd/journal or files, separated by commas. default
# means stderr.
#log-outputs: [default]

# Start a new log file when the log file is full. Needs exactly one file in --log-outputs.
#enable-log-rotation: false

# When to rotate the log file (maxsize, in MiB) and which old files to keep: maxbackups files,
# maxage days, 0 for all. localtime is for the names of old files, compress for gzip.
#log-rotation-config-json: '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}'

# Log library of etcd: zap or capnslog. If it is set, the log is json on a terminal, too.
#logger: zap

# Log a warning when a request takes longer than this.
#warning-unary-request-duration: 300000000 # 300ms

# Log a warning when applying up to 100 log entries takes longer than this.
#warning-apply-duration: 100000000 # 100ms

# More addresses to listen on. They serve only /metrics and health checks.
#listen-metrics-urls: ""

# Metrics to serve: basic, or extensive, which adds histograms of the duration of calls.
#metrics: basic

# Number of key prefixes whose sizes and rates appear in the metrics, at most 500. The largest
# prefixes are chosen. It also adds each service, job and queue by name. Everybody who reaches
# /metrics then sees these names.
#metrics-prefixes: 0

# Record rates, growth and events in memory, for `cairn top` and the web console. With false, the
# member records none of these, so both lack them.
#inspect: true

# Serve Go profiles under /debug/pprof.
#enable-pprof: false

# Send traces of gRPC calls to an OpenTelemetry collector.
#enable-distributed-tracing: false

# Host and port of the collector. It must accept OTLP over gRPC without TLS.
#distributed-tracing-address: localhost:4317

# Name of the service in each trace.
#distributed-tracing-service-name: etcd

# ID of this member in each trace. If not set: none.
#distributed-tracing-instance-id: ""

# How many of a million calls are traced. Calls whose client traces them are always traced.
#distributed-tracing-sampling-rate: 0


# Discovery of the first members
# ------------------------------

# DNS domain whose SRV records list the first members.
#discovery-srv: ""

# Suffix of the service name in the SRV records.
#discovery-srv-name: ""

discovery-config:
  # Token for discovery with the v3 API: the first members register under it in another cluster.
  #token: ""

  client:
    # Endpoints of the cluster that has the --discovery-token.
    #endpoints: []

    # Timeout for connecting to --discovery-endpoints.
    #dial-timeout: 2000000000 # 2s

    # Timeout for a request to --discovery-endpoints.
    #request-timeout: 5000000000 # 5s

    # Time between pings to --discovery-endpoints.
    #keepalive-time: 2000000000 # 2s

    # Timeout for the answer to a ping to --discovery-endpoints.
    #keepalive-timeout: 6000000000 # 6s

    secure:
      # Connect to --discovery-endpoints without TLS, unless a certificate is set.
      #insecure-transport: true

      # Do not check the certificate of --discovery-endpoints.
      #insecure-skip-tls-verify: false

      # Client certificate for --discovery-endpoints.
      #cert: ""

      # Private key of --discovery-cert.
      #key: ""

      # CA certificate for --discovery-endpoints.
      #cacert: ""

    auth:
      # User for --discovery-endpoints, as name or name:password.
      #username: ""

      # Password of --discovery-user.
      #password: ""

# URL for discovery with the v2 API, such as https://discovery.example/TOKEN: the first members
# register there.
#discovery: ""

# HTTP proxy for requests to --discovery.
#discovery-proxy: ""

# What to do if the cluster of --discovery already has all its members: exit, or become a proxy
# (proxy). If not set: proxy.
#discovery-fallback: ""


# Proxy instead of a member
# -------------------------

# on: run no member, only forward requests to members. readonly: forward only reads. off: run a
# member.
#proxy: "off"

# How long to avoid a member after a request to it failed, in milliseconds.
#proxy-failure-wait: 5000

# How often to refresh the list of members, in milliseconds.
#proxy-refresh-interval: 30000

# Timeout for connecting to a member, in milliseconds. 0 means none.
#proxy-dial-timeout: 1000

# Timeout for each write to a member, in milliseconds. 0 means none.
#proxy-write-timeout: 5000

# Timeout for each read from a member, in milliseconds. 0 means none. Any other value ends watches
# that are idle for longer.
#proxy-read-timeout: 0
