# ./dev knows by the words "build_version" that such a file is looked at in every build.
build_id_lib = static_library('core_build_version', vcs_tag(input: 'build_id.cc.in', output: 'core_build_version.cc',
  replace_string: '@BUILD_ID@', command: [python, meson.current_source_dir() / 'build_id.py'], fallback: 'unknown'))
recorder_lib = static_library('recorder',
  'base_copy.cc', 'bases.cc', 'block_writer.cc', 'digest.cc', 'format.cc', 'payloads.cc', 'reach.cc', 'recorder.cc',
  'ring.cc', 'waiting_erases.cc',
  dependencies: [storage_dep, xxhash_dep], build_by_default: false)
trace_reader_lib = static_library('trace_reader', 'block_reader.cc', 'log_entries.cc', 'logged_values.cc',
  'redaction.cc', 'shapes.cc', 'state_json.cc',
  dependencies: [storage_dep, cold_dep], build_by_default: false)
recorder_dep = declare_dependency(link_with: [trace_reader_lib, recorder_lib, build_id_lib], dependencies: storage_dep)
playback_dep = declare_dependency(dependencies: [recorder_dep, storage_lmdb_dep, storage_posix_dep],
  link_with: static_library('playback', 'engine_reader_lmdb.cc', 'playback_posix.cc', 'recorded_values_posix.cc',
    'trace_directory_posix.cc', dependencies: [storage_lmdb_dep, cold_dep], build_by_default: false))
recorder_test_source = files('recorder_test.cc')
