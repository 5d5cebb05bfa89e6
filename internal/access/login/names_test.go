package login

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/hex"
	"net/url"
	"os"
	"strings"
	"testing"
)

func TestDistinguishedNamesAreThoseOfJava(t *testing.T) {
	lines, err := os.ReadFile("testdata/names.txt")
	if err != nil {
		t.Fatal(err)
	}

	for line := range strings.Lines(string(lines)) {
		encoded, want, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		subject, _ := hex.DecodeString(encoded)

		if got, err := distinguishedName(subject); got != want || err != nil {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	}
}

func TestRulesMapACertificateToItsUser(t *testing.T) {
	subject, _ := asn1.Marshal(pkix.Name{CommonName: "Ann", OrganizationalUnit: []string{"a/b"}}.ToRDNSequence())
	certificate := &x509.Certificate{RawSubject: subject, URIs: []*url.URL{{Scheme: "spiffe", Host: "shop", Path: "/orders"}}}

	for _, c := range []struct{ source, rules, want string }{
		{"", "", "CN=Ann,OU=a/b"},
		{"", `RULE:^CN=(.*?),OU=x$/$1/, DEFAULT`, "CN=Ann,OU=a/b"},
		{"", `RULE:^CN=(.*?),OU=(a)\/b$/$1at$2/L,DEFAULT`, "annata"},
		{"", `RULE:CN=(\w+).*/\$$1/U`, "$ANN"},
		{"", `RULE:CN=Ann/x/`, ""}, // it must match the whole name
		{"san-uri", `RULE:spiffe:\/\/shop\/(.*)/$1/`, "orders"},
		{"san-dns", "", ""},
	} {
		mapping, err := NewNameMapping(map[string]string{NameSourceKey: c.source, MappingRulesKey: c.rules})
		if err != nil {
			t.Fatal(err)
		}

		if got, err := mapping.userOf(certificate); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: got %q (%v), want %q", c.rules, got, err, c.want)
		}
	}
}

func FuzzNameMapping(f *testing.F) {
	subject, _ := asn1.Marshal(pkix.Name{CommonName: "Ann"}.ToRDNSequence())
	f.Add(`RULE:^CN=(.*?)$/$1/L, DEFAULT`, subject)

	f.Fuzz(func(_ *testing.T, rules string, subject []byte) {
		if mapping, err := NewNameMapping(map[string]string{MappingRulesKey: rules}); err == nil {
			_, _ = mapping.userOf(&x509.Certificate{RawSubject: subject})
		}
	})
}
