package partitioner

import "testing"

// The expectations follow from well-known hashes. With 1,000 partitions, they are the last three digits.
func TestKeysGoWhereEachClientPutsThem(t *testing.T) {
	for _, test := range []struct {
		name Name
		key  string
		want int32
	}{
		{name: Java, key: "abc", want: 107},             // 479470107
		{name: Java, key: "foobar", want: 166},          // -790332482, which is 1357151166 without the sign bit
		{name: Librdkafka, key: "123456789", want: 262}, // 0xCBF43926 is 3421780262
		{name: Sarama, key: "foobar", want: 576},        // 0xBF9CF968 is -1080231576
		{name: Sarama, key: "fo", want: 850},            // 0x6222E842 is 1646454850
	} {
		if got := test.name.Partition([]byte(test.key), 1000); got != test.want {
			t.Errorf("%s puts %q in %d, want %d", test.name, test.key, got, test.want)
		}
	}
}
