package host

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

func TestLogPluginLine(t *testing.T) {
	withoutTime := &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}

	for _, c := range []struct{ name, line, wantLog, wantText string }{
		{
			name:     "text",
			line:     "plain words",
			wantLog:  `level=INFO msg="plain words"`,
			wantText: "plain words",
		},
		{
			name:     "JSON of hclog",
			line:     `{"@level":"warn","@message":"slow","topic":"t","at":9007199254740993}`,
			wantLog:  `level=WARN msg=slow at=9007199254740993 topic=t`,
			wantText: "slow at=9007199254740993 topic=t",
		},
		{
			name:     "JSON of slog",
			line:     `{"level":"ERROR","msg":"no","time":"2026-01-01T00:00:00Z","ok":false}`,
			wantLog:  `level=ERROR msg=no ok=false`,
			wantText: "no ok=false",
		},
		{
			name:     "JSON and more",
			line:     `{"a":1} and more`,
			wantLog:  `level=INFO msg="{\"a\":1} and more"`,
			wantText: `{"a":1} and more`,
		},
		{
			name:     "broken JSON",
			line:     `{"a":`,
			wantLog:  `level=INFO msg="{\"a\":"`,
			wantText: `{"a":`,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			var log bytes.Buffer

			text := logPluginLine(slog.New(slog.NewTextHandler(&log, withoutTime)), []byte(c.line))

			if text != c.wantText {
				t.Errorf("the text is %q, want %q", text, c.wantText)
			}
			if got := strings.TrimSpace(log.String()); got != c.wantLog {
				t.Errorf("logged %s, want %s", got, c.wantLog)
			}
		})
	}
}
