package messages

import (
	"fmt"
	"testing"

	"barnabas/client"
)

func BenchmarkFilter(b *testing.B) {
	records := make([]client.Record, 1000)
	for i := range records {
		records[i].Value = fmt.Appendf(nil, `{"id":%d,"customer":"customer-%d","status":%q,"amount":%d.78,"currency":"EUR",`+
			`"address":{"city":"Berlin","zip":"10115"},"items":[{"sku":"A-%d","count":2},{"sku":"B-%[5]d","count":1}]}`,
			1<<60+i, 7*i, []string{"new", "paid", "shipped"}[i%3], i, i*i)
	}
	for name, q := range map[string]query{
		"fields":    {Expression: `value.status == "shipped" && value.amount > 5000`},
		"nested":    {Expression: `value.address.city.startsWith("M")`},
		"choice":    {Expression: `value.currency in ["USD", "GBP"]`},
		"missing":   {Expression: `value.coupon == "A"`},
		"loop":      {Expression: `value.items.exists(i, i.sku == "C-1")`},
		"substring": {Value: "C-12"},
	} {
		b.Run(name, func(b *testing.B) {
			f, err := newFilter(q)
			if err != nil {
				b.Fatal(err)
			}
			d, err := newDecoder(nil, "", "")
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if f.judge(b.Context(), d, &records[i%len(records)]).matches {
					b.Fatal("a record matches")
				}
			}
		})
	}
}
