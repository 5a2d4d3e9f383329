package parquettest

import (
	"fmt"
	"math/rand/v2"
)

// Item is an element of an Order.
type Item struct {
	N    *int32   `json:"n" parquet:"n,optional"`
	Tags []string `json:"tags" parquet:"tags,list"`
}

// Order is a row with optional values, nested lists and a map.
type Order struct {
	ID     int64              `json:"id" parquet:"id"`
	Paid   *bool              `json:"paid" parquet:"paid,optional"`
	Note   *string            `json:"note" parquet:"note,optional"`
	Items  []Item             `json:"items" parquet:"items,list"`
	Prices map[string]float64 `json:"prices" parquet:"prices"`
}

// RandomOrder returns the row with index i of a file. Its id is i-5.
func RandomOrder(r *rand.Rand, i int) Order {
	o := Order{ID: int64(i - 5), Items: []Item{}, Prices: map[string]float64{}}
	if i/100%3 > 0 && r.IntN(4) > 0 {
		o.Paid = new(r.IntN(2) == 0)
	}
	if i%1000 > 50 { // The notes repeat at first, and later overflow the dictionary.
		o.Note = new(fmt.Sprint("note ", r.IntN(1+i/50+i/22_000*i)))
	}
	for range r.IntN(3) {
		it := Item{Tags: []string{"", "a", "b"}[r.IntN(4):]}
		if r.IntN(2) == 0 {
			it.N = new(r.Int32() - 1<<30)
		}
		o.Items = append(o.Items, it)
		o.Prices[fmt.Sprint(r.IntN(9))] = r.Float64()
	}
	return o
}
