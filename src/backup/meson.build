# A library of its own, so that the check of purity leaves out its calls of OpenSSL.
sha256_lib = static_library('sha256', 'sha256_openssl.cc', include_directories: root_inc, dependencies: libcrypto_dep)
backup_lib = static_library('backup',
  'bolt_format.cc', 'bolt_reader.cc', 'bolt_writer.cc', 'conversion.cc', 'database_survey.cc',
  'etcd_changes.cc', 'etcd_database.cc', 'etcd_entries.cc', 'etcd_log.cc', 'etcd_members.cc', 'exporter.cc',
  'file_hash.cc', 'file_swap.cc', 'offline_state.cc', 'record_appender.cc', 'restore.cc', 'retained_rows.cc',
  'reversion.cc', 'snapshot_file.cc', 'snapshot_writer.cc', 'status_text.cc', 'survivors.cc', 'v2_keys.cc',
  include_directories: root_inc, dependencies: storage_dep)
backup_dep = declare_dependency(link_with: [backup_lib, sha256_lib], dependencies: [storage_dep, libcrypto_dep])
backup_test_source = files('backup_test.cc')
