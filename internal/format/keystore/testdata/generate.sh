#!/bin/sh
# Writes the files of this folder, which only tests use. The certificate is for localhost and is its own authority.
set -e
rm -f ./*.pem ./*.p12 ./*.jks
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
	-addext subjectAltName=DNS:localhost -days 36500 -keyout key.pem -out certificate.pem

encrypt() {
	name=$1
	shift
	openssl pkcs8 -topk8 -in key.pem -passout pass:keypass -out "key-$name.pem" "$@"
}
encrypt aes256 -v2 aes256
encrypt aes128-sha1 -v2 aes128 -v2prf hmacWithSHA1
encrypt des3-sha512 -v2 des3 -v2prf hmacWithSHA512
encrypt sha1-3des -v1 PBE-SHA1-3DES
encrypt scrypt -scrypt
openssl ec -in key.pem -aes256 -passout pass:keypass -out key-traditional.pem

openssl pkcs12 -export -in certificate.pem -inkey key.pem -name own -passout pass:storepass -out keystore.p12
keytool -importkeystore -srckeystore keystore.p12 -srcstorepass storepass -srcalias own \
	-destkeystore keystore.jks -deststoretype JKS -deststorepass storepass -destkeypass keypass
keytool -importcert -noprompt -file certificate.pem -keystore truststore.jks -storetype JKS -storepass storepass
keytool -importcert -noprompt -file certificate.pem -keystore truststore.p12 -storetype PKCS12 -storepass storepass
