package kafkaclient

import (
	"strings"
	"testing"
)

func TestLoginModuleStringsAreUnescapedAsInJava(t *testing.T) {
	for _, c := range []struct{ quoted, want string }{
		{`plain`, `plain`},
		{`p\"q`, `p"q`},
		{`back\\slash`, `back\slash`},
		{`\\n`, `\n`},
		{`tab\tnewline\n`, "tab\tnewline\n"},
		{`\q\é`, `qé`},
		{`\101\7\477\8`, "A\a'78"},
	} {
		jaas := `org.apache.kafka.common.security.plain.PlainLoginModule required username="` + c.quoted +
			`" password="` + c.quoted + `";`

		user, password, err := readLoginModule(jaas)
		if err != nil || user != c.want || password != c.want {
			t.Errorf("%s: got user %q, password %q (%v), want %q", c.quoted, user, password, err, c.want)
		}
	}
}

// Kafka 4.3.1 reads these options in the same way, except that it refuses a word that begins with a digit.
func TestLoginModuleIsParsedAsInKafka(t *testing.T) {
	const refused = ""
	for options, want := range map[string]string{
		`username='anna' password='s3"\'';`:                        `anna s3"'`,
		`username=anna password=s3-cr_et$1.é;`:                     `anna s3-cr_et$1.é`,
		`username=anna password=123;`:                              `anna 123`,
		`username=anna password="";`:                               `anna `,
		`"username" = a password=s3 username=c tokenauth=true ; `:  `c s3`,
		`xusername="x" password="username='s3'; /*" username=a;`:   `a username='s3'; /*`,
		"/* username=\"x\" */ username=a // c\n\tpassword=\"s3\";": `a s3`,

		`username=a;`:                             refused,
		`username=a password=;`:                   refused,
		`username=a password=s3`:                  refused,
		`username=a password="s3;`:                refused,
		`username=a password=s3@b;`:               refused,
		`username=a password=s3/b;`:               refused,
		`username=a password=s3; N required x=y;`: refused,
	} {
		user, password, err := readLoginModule("org.example.LoginModule required " + options)

		if want == refused && (err == nil || strings.Contains(err.Error(), "s3")) {
			t.Errorf("%s: got %v, want an error without the password", options, err)
		}
		if got := user + " " + password; want != refused && got != want {
			t.Errorf("%s: got %q (%v), want %q", options, got, err, want)
		}
	}
}
