package s3

import "testing"

func TestWhichSTSIsAsked(t *testing.T) {
	for _, c := range []struct{ endpoint, store, region, want string }{
		{"", "", "", "https://sts.amazonaws.com us-east-1"},
		{"", "", "eu-west-3", "https://sts.eu-west-3.amazonaws.com eu-west-3"},
		{"", "", "cn-north-1", "https://sts.cn-north-1.amazonaws.com.cn cn-north-1"},
		{"", "https://s3.eu-west-3.amazonaws.com", "eu-west-3", "https://sts.eu-west-3.amazonaws.com eu-west-3"},
		{"", "http://minio:9000", "", "http://minio:9000 us-east-1"},
		{"https://sts.amazonaws.com/", "", "eu-west-3", "https://sts.amazonaws.com us-east-1"},
		{"https://sts.example", "http://minio:9000", "north", "https://sts.example north"},
	} {
		o := Options{Endpoint: c.store, Region: c.region, Role: Role{STSEndpoint: c.endpoint}}

		if address, region := stsOf(o); address+" "+region != c.want {
			t.Errorf("%+v: got %s %s", c, address, region)
		}
	}
}
