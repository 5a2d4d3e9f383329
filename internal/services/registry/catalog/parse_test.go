package catalog

import (
	"strings"
	"testing"
	"testing/synctest"

	"barnabas/internal/formats/schemas"
)

func TestOnlyALargeSchemaWaitsWhileAnotherLargeOneIsParsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newParseCache()
		parsed := make(chan int, 2)
		c.largeTurn <- struct{}{}
		for _, size := range []int{10, largeSchemaBytes} {
			go func() {
				if _, err := c.parse(schemas.JSON, `{"title":"`+strings.Repeat("x", size)+`"}`, nil, false); err != nil {
					t.Error(err)
				}
				parsed <- size
			}()
		}
		synctest.Wait()
		if n := len(parsed); n != 1 || <-parsed != 10 {
			t.Errorf("%d schemas were parsed, and not just the small one", n)
		}
		<-c.largeTurn
		synctest.Wait()
		if len(c.largeTurn) != 0 || len(parsed) != 1 {
			t.Error("the large schema was not parsed, or has kept its turn")
		}
	})
}
