package release

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// The container's name, and the directory of an archive that has its blobs.
const azureContainer, blobsDirectory = "released", "blobs"

// TestReleasedObjectsOnAzure puts the release's blobs into Azurite. They are the remote segments of a
// node, and a backup of that node. The tree reads both, and adds to both.
func TestReleasedObjectsOnAzure(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, since("0.4"), func(t *testing.T, r release) {
		archive := r.file("azure.tar.gz")
		if recording() {
			recordAzure(t, b, archive)
		}
		a := startAzure(t)
		node := a.prepareNode(b)
		unpack(t, archive, node.Dir)
		a.upload(filepath.Join(node.Dir, blobsDirectory))
		awaitLocalStart(t, node, "plain", (batches-1)*recordsPerBatch)
		check(t, node.Start())
		expectDescription(t, r.file("azure.txt"), func() ([]string, error) { return content(t, node) })

		appendToTiered(t, node)
		expectVerifiedStore(t, b, node)
		// Only the release's backup has the topic items, which the release deleted afterwards.
		backup := a.startBackup(b, node)
		check(t, backup.Kill())
		verifyBackup(t, b, backup.Properties())
		restore(t, b, node, backup.Properties(), "--topic", "items")
		expectValues(t, node, "items", items(1, 2)...)
		expectNoDamage(t, node)
	})
}

// azure is an Azurite server with one container.
type azure struct {
	t        *testing.T
	endpoint string
	client   *azblob.Client
}

func startAzure(t *testing.T) azure {
	server, err := kit.StartAzurite(t, t.TempDir())
	check(t, err)
	key, err := azblob.NewSharedKeyCredential(kit.AzuriteAccount, kit.AzuriteKey)
	check(t, err)
	client, err := azblob.NewClientWithSharedKeyCredential(server.Endpoint, key, nil)
	check(t, err)
	_, err = client.CreateContainer(t.Context(), azureContainer, nil)
	check(t, err)
	return azure{t: t, endpoint: server.Endpoint, client: client}
}

func (a azure) prepareNode(b *kit.Barnabas) *kit.Node {
	return prepareTieredNode(a.t, b, a.t.TempDir(), kit.TieredContainer(a.endpoint, azureContainer, 1), "tiered/")
}

// startBackup returns when the backup has written a restore point. Its file of properties names the store.
func (a azure) startBackup(b *kit.Barnabas, node *kit.Node) *kit.Service {
	keys := slices.DeleteFunc(kit.TieredContainer(a.endpoint, azureContainer, 1), func(key string) bool { return !strings.HasPrefix(key, "rsm.config.storage.") })
	return startBackup(a.t, b, node, append(keys, "rsm.config.key.prefix=backup/", keepAllPoints)...)
}

func recordAzure(t *testing.T, b *kit.Barnabas, archive string) {
	a := startAzure(t)
	node := a.prepareNode(b)
	check(t, node.Format())
	check(t, node.Start())
	admin := kadm.NewClient(newClient(t, node.Address()))
	createTopic(t, admin, "plain", 1, tieredSettings...)
	writeBatches(t, node, "plain", kgo.NoCompression())
	moveToStore(t, node, "plain")
	createTopic(t, admin, "items", 1)
	for _, item := range items(1, 2) {
		produceValue(t, node, "items", item)
	}
	// A deletion while the backup is down would count as a loss.
	backup := a.startBackup(b, node)
	_, err := admin.DeleteTopic(t.Context(), "items")
	check(t, err)
	testwait.Contains(t, func() string { return request(t, backup, "GET /status", "") }, `"topics":1,`)
	check(t, backup.Kill())
	expectVerifiedStore(t, b, node)
	check(t, node.Stop())
	a.download(filepath.Join(node.Dir, blobsDirectory))
	pack(t, archive, node.Dir, "data", blobsDirectory)
}

// download writes each blob to the file of its name.
func (a azure) download(dir string) {
	for pages := a.client.NewListBlobsFlatPager(azureContainer, nil); pages.More(); {
		page, err := pages.NextPage(a.t.Context())
		check(a.t, err)
		for _, item := range page.Segment.BlobItems {
			blob, err := a.client.DownloadStream(a.t.Context(), azureContainer, *item.Name, nil)
			check(a.t, err)
			data, err := io.ReadAll(blob.Body)
			check(a.t, errors.Join(err, blob.Body.Close()))
			path := filepath.Join(dir, *item.Name)
			check(a.t, os.MkdirAll(filepath.Dir(path), 0o755))
			check(a.t, os.WriteFile(path, data, 0o644))
		}
	}
}

// upload is the reverse of download.
func (a azure) upload(dir string) {
	files := os.DirFS(dir)
	check(a.t, fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		_, err = a.client.UploadBuffer(a.t.Context(), azureContainer, name, data, nil)
		return err
	}))
}
