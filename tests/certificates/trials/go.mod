module metastore/certificates

go 1.27

require go.etcd.io/etcd/client/pkg/v3 v3.7.5

require (
	go.uber.org/multierr v1.11.0 // indirect
	go.uber.org/zap v1.28.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)
