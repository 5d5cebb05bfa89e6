package namestyle

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestSnakeCaseFindsTheWordsOfAName(t *testing.T) {
	for name, want := range map[string]string{
		"OrderID": "order_id", "HTTPServer": "http_server", "userIDs": "user_ids", "APIUsage": "api_usage",
		"Line2Total": "line2_total", "Order Details": "order_details", "E-Mail": "e_mail", "Price ($)": "price",
		"CUST_NO": "cust_no", "Cust_No": "cust_no", "__v": "__v", "GrößeÄnderung": "größe_änderung", "订单": "订单", "%": "%",
	} {
		if got := SnakeCase.Apply(name); got != want {
			t.Errorf("%s becomes %s, want %s", name, got, want)
		}
	}
}

func TestANameInAStyleStaysAsItIs(t *testing.T) {
	random, letters := rand.New(rand.NewPCG(1, 1)), []rune("aAsSÄ1_ -.订")
	for range 2000 {
		name := make([]rune, 1+random.IntN(8))
		for i := range name {
			name[i] = letters[random.IntN(len(letters))]
		}

		for _, style := range []Style{SnakeCase, Lower} {
			if got := style.Apply(string(name)); got == "" || got != strings.ToLower(got) || style.Apply(got) != got {
				t.Fatalf("in %s, %q becomes %q, and then %q", style, string(name), got, style.Apply(got))
			}
		}
	}
}
