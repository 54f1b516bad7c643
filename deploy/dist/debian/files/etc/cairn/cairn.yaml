# The options of this member. Check them with: cairn config check /etc/cairn/cairn.yaml
# All options, with explanations: /usr/share/doc/cairn/examples/cairn.yaml
name: default
data-dir: /var/lib/cairn

# Only programs on this machine reach the member. For others, and for a cluster, set its own address:
# listen-client-urls: http://10.0.0.1:2379
# advertise-client-urls: http://10.0.0.1:2379

# An archive lets you restore any second. Create its key, and give each member a copy:
#   cairn archive key /etc/cairn/archive.key && chown cairn: /etc/cairn/archive.key
# Put AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION into /etc/cairn/archive.env, with mode 600.
# archive: s3://BUCKET/PREFIX
# archive-key-file: /etc/cairn/archive.key
