# Uploads the topic orders as CSV. Put in your server, user and key. The first attempt tells the server's fingerprint.
#
#     penstock connector apply -f examples/files/upload.yaml
name: upload
config:
  connector.class: sftp-sink
  topics: orders
  sftp.host: 127.0.0.1
  sftp.port: 22
  sftp.username: partner
  tls.pemfile: /etc/penstock/id_ed25519
  sftp.host.key.fingerprint: SHA256:of-the-server
  sftp.working.dir: /tmp/penstock/upload
  format.class: CsvFormat
  rotate.idle.ms: 1000
