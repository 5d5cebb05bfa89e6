package localuser

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

func TestAnUnknownUserInTheSettingIsAnError(t *testing.T) {
	if _, err := NewGuard([]string{"no-such-user"}, PeerOf); err == nil || !strings.Contains(err.Error(), Setting) {
		t.Errorf("got %v", err)
	}
}

func TestTheTokenGoesOnlyToItsOwnServer(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", "")
	echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		_, _ = io.WriteString(w, password)
	})
	own, other := httptest.NewServer(echo), httptest.NewServer(echo)
	defer own.Close()
	defer other.Close()
	passwordFor := func(url string) string {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		response, err := Transport{&http.Transport{DisableKeepAlives: true}}.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		password, _ := io.ReadAll(response.Body)
		return string(password)
	}

	guard, _ := NewGuard(nil, func(net.Conn) (int, error) { return 0, errors.ErrUnsupported })
	remove, err := guard.WriteTokens([]string{own.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}

	path, _ := tokenPath(own.Listener.Addr().String())
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is %v, %v", info, err)
	}
	byName := strings.Replace(own.URL, "127.0.0.1", "localhost", 1)
	for url, want := range map[string]string{own.URL: guard.token, byName: guard.token, other.URL: ""} {
		if got := passwordFor(url); got != want {
			t.Errorf("%s gets %q, want %q", url, got, want)
		}
	}
	remove()
	if got := passwordFor(own.URL); got != "" {
		t.Errorf("%q is sent after the token was removed", got)
	}
}
