package httpclient

import (
	"net/http"
	"testing"
)

func TestValuesAreEscapedForTheirPlace(t *testing.T) {
	inURL := func(text string) *Template {
		template, err := URLTemplate(text)
		if err != nil {
			t.Fatal(err)
		}
		return template
	}

	const refused = ""
	for _, c := range []struct {
		template    *Template
		value, want string
	}{
		{inURL("http://h/${v}?q=${v}"), "a/../b?c=d&e #é", "http://h/a%2F..%2Fb%3Fc=d&e%20%23%C3%A9?q=a%2F..%2Fb%3Fc%3Dd%26e+%23%C3%A9"},
		{inURL("http://h?q=${v}"), "", "http://h?q="},
		{inURL("http://h/a/${v}"), "..", refused},
		{inURL("http://h/a/${v}"), "", refused},
		{HeaderTemplate("id ${v}"), "a\r\nB: é", "id a%0D%0AB: %C3%A9"},
		{HeaderTemplate("5% ${v}"), "%C3%A9", "5% %25C3%25A9"},
		{JSONTemplate(`{"a\"": "${v}"}`), `", "b": "`, `{"a\"": "\", \"b\": \""}`},
		{JSONTemplate(`["\\", ${v}]`), "-1.5", `["\\", -1.5]`},
		{JSONTemplate(`[${v}]`), "", `[null]`},
		{JSONTemplate(`[${v}]`), "1, 2", refused},
	} {
		got, err := c.template.Fill(func(string) (string, error) { return c.value, nil })

		if got != c.want || (err != nil) != (c.want == refused) {
			t.Errorf("%q: got %s, %v; want %s", c.value, got, err, c.want)
		}
	}
}

func TestPlaceholdersCannotChooseTheServer(t *testing.T) {
	for _, text := range []string{"${v}", "http://${v}/", "http://h${v}/", "http://h:${v}", "ftp://h/", "http:///a", "http://h/#${v}", ""} {
		if _, err := URLTemplate(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestUnclosedPlaceholderIsRefused(t *testing.T) {
	for _, text := range []string{"http://h/${v", "http://h/${v/${w}"} {
		if _, err := URLTemplate(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestLinksAreFoundByRelation(t *testing.T) {
	for header, want := range map[string]string{
		`</a?x=1,2>; rel="prev", </b?x=1,2>; rel="next"`: "/b?x=1,2",
		`</a>; title="x, <y>"; REL=Next`:                 "/a",
		`</a>; rel="last next"`:                          "/a",
		`</a>; rel="nextish", </b>`:                      "",
	} {
		if got := (&Response{Header: http.Header{"Link": {header}}}).Link("next"); got != want {
			t.Errorf("%s: got %q", header, got)
		}
	}
}
