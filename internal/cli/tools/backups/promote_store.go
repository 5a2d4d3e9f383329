package backups

import (
	"errors"
	"slices"
	"strings"
	"time"

	"barnabas/internal/backup/standby"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/objectstore"
)

func promoteFromOption() options.Option {
	o := fromOption()
	o.Help = "The store of the backup: a URL such as s3://bucket/prefix, or the file of barnabas standby. Without it, only what the standby has is promoted. --source needs it."
	return o
}

// checkPromotionStore refuses a planned move without a store, through which the last records must come.
func checkPromotionStore(set *options.Set) error {
	if set.Has("source") {
		return tool.MissingArgument(set, "from")
	}
	return nil
}

// openPromotionStore returns a store without a bucket if the promotion uses only the standby.
func openPromotionStore(s *session, set *options.Set) (opened store, closeStore func(), err error) {
	if !set.Has("from") {
		return store{location: "its own copy of the last restore point"}, func() {}, nil
	}
	opened, err = openStore(s.IO, set, "from")
	if err != nil {
		return store{}, nil, &unopenedStoreError{error: err}
	}
	return opened, func() { opened.Close() }, nil
}

// unopenedStoreError is a failure of --from before its first request.
type unopenedStoreError struct{ error }

func (e *unopenedStoreError) Unwrap() error { return e.error }

// offerStandbyAlone adds to a failure of the store how far the standby is complete, and the command that promotes
// it without the store. The user decides, because the store may have later records, and be back in a minute.
func offerStandbyAlone(s *session, set *options.Set, o standby.PromotionOptions, err error) error {
	_, unopened := errors.AsType[*unopenedStoreError](err)
	_, unread := errors.AsType[*standby.StoreError](err)
	storeHasFailed := unopened || unread || errors.Is(err, objectstore.ErrUnreachable)
	if !storeHasFailed || set.Has("source") || s.Context.Err() != nil {
		return err
	}
	o.Cluster = s.cluster
	complete, aloneErr := standby.CompleteWithoutBackup(s.Context, o)
	if aloneErr != nil {
		return tool.WithHint(err, "Check the store. Omitting --from does not help: %v.", aloneErr)
	}
	extent := "The standby has no complete restore point"
	if !complete.IsZero() {
		extent = "The standby is complete up to " + complete.UTC().Format(time.RFC3339) + ", which was " + time.Since(complete).Round(time.Second).String() + " ago"
	}
	return tool.WithHint(err, "%s. The store may have more, so check it first. If it is lost, promote what the standby has: %s", extent, commandWithoutStore(set))
}

func commandWithoutStore(set *options.Set) string {
	words := []string{"barnabas", "cluster", "promote"}
	given := slices.DeleteFunc(set.Options(), func(o options.Option) bool { return o.Name == "from" || !set.Has(o.Name) })
	for _, o := range given {
		if o.Argument != options.Required {
			words = append(words, o.Dashed())
			continue
		}
		for _, value := range set.All(o.Name) {
			words = append(words, o.Dashed(), quoteForShell(value))
		}
	}
	return strings.Join(words, " ")
}

func quoteForShell(word string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:,=@"
	if word != "" && strings.Trim(word, plain) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
