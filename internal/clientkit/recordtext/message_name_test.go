package recordtext

import (
	"strings"
	"testing"

	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
)

func TestAMessageNeedsNoPackageIfItsNameIsUnique(t *testing.T) {
	names := []string{"Login", "old.Item", "shop.BackOrder", "shop.Login", "shop.Order", "shop.Order.Item"}
	for name, want := range map[string]string{
		"Order": "shop.Order", "shop.Order": "shop.Order", "Order.Item": "shop.Order.Item", "Login": "Login", "rder": "", "": "",
	} {
		if got, err := FullMessageName(names, name); got != want || err != nil {
			t.Errorf("%q means %q, %v, want %q", name, got, err, want)
		}
	}
	if got, err := FullMessageName(names, "Item"); err == nil || !strings.Contains(err.Error(), "old.Item or shop.Order.Item") {
		t.Errorf("Item means %q, %v", got, err)
	}
}

func TestAMessageOfARegistrysSchemaNeedsNoPackage(t *testing.T) {
	schema := must(schemas.Parse(schemas.Protobuf, `syntax = "proto3"; package shop; message Login {} message Order {}`, nil))
	codec := must(SchemaCodec(&registryclient.Schema{Schema: schema}, lookup.Ref{ID: 1}, "Order"))
	if codec.Message != "shop.Order" {
		t.Errorf("the message is %s", codec.Message)
	}
}
