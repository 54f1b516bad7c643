# Configuration of Prometheus for a cluster of three members. Replace the addresses.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yaml

scrape_configs:
  # The dashboards and alerts of etcd and of cairn look for a job with this name.
  - job_name: etcd
    static_configs:
      - targets: ["10.0.0.1:2379", "10.0.0.2:2379", "10.0.0.3:2379"]
    # For members with TLS:
    # scheme: https
    # tls_config: {ca_file: /etc/prometheus/ca.crt}
    # If they ask for a certificate, add cert_file and key_file: "cairn cluster client" makes them.
