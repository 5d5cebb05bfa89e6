package connectors

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	"github.com/penstockio/penstock/rest/api"
)

func TestADifferenceShowsThatSecretsChangeButNotHow(t *testing.T) {
	s := &Checker{Session: client.NewSession(), passwordKeys: map[string][]string{"old": {"pin"}, "new": nil}}
	config := func(class, secret string) api.Config {
		return api.Config{
			"connector.class":                      class,
			"pin":                                  secret,
			"from.environment":                     secret,
			"value.converter.basic.auth.user.info": "me:" + secret,
			"uri":                                  "mongodb://me:" + secret + "@host/db",
			"jdbc":                                 "jdbc:mysql://host/db?user=me&password=" + secret,
			"headers":                              "Authorization: Bearer " + secret,
			"database.password":                    "${file:/etc/" + class + ":db}",
		}
	}
	current := Definition{Config: config("old", "hunter1")}
	wanted := Definition{Config: config("new", "hunter2")}
	wanted.fromEnvironment = map[string][]string{"from.environment": {"hunter2"}}

	st := newStep(current.Config, wanted, s.FindSecrets(t.Context(), wanted, current))

	text := plan{st}.String() + st.secrets.HideInText("access denied for hunter2")
	if len(st.Changes) != len(wanted.Config) || strings.Contains(text, "hunter") || !strings.Contains(text, "/etc/new") {
		t.Errorf("got\n%s", text)
	}
}

func TestSecretsThatTheWorkerHidesAreNotComparedButSent(t *testing.T) {
	const salted = "column.mask.hash.MD5.with.salt."
	s := &Checker{Session: client.NewSession(), passwordKeys: map[string][]string{"c": {"pin"}}}
	current := api.Config{classKey: "c", "pin": "[hidden]", "url": "[hidden]${env:A}", salted + "[hidden]": "t.a"}
	wanted := Definition{Config: api.Config{classKey: "c", "pin": "hunter", "url": "http://u:hunter@${env:A}", salted + "hunter": "t.a"}}
	stepFor := func() step { return newStep(current, wanted, s.FindSecrets(t.Context(), wanted)) }

	st := stepFor()
	if st.Operation != keepConnector || len(st.Uncompared) != 3 || len(plan{st}.toSend()) != 1 || st.wanted.Config[salted+"hunter"] == "" {
		t.Errorf("got %+v", st)
	}

	wanted.Config["pin"] = "${env:PIN}"
	if st := stepFor(); st.Operation != updateConnector {
		t.Errorf("a reference in place of a secret: %+v", st)
	}
}

func TestAMaskIsSentOnlyToAWorkerThatHasMadeIt(t *testing.T) {
	wanted := Definition{Config: api.Config{"password": "[hidden]"}}

	if err := checkMasks(wanted, api.Config{"password": "[hidden]"}); err != nil {
		t.Error(err)
	}
	for _, current := range []api.Config{nil, {"password": "hunter"}} {
		if checkMasks(wanted, current) == nil {
			t.Errorf("the mask would replace %v", current)
		}
	}
}
