# Seeds run the dialogue in each turn that the oracles of recordings check, so this is optimised like them.
if part != 'threads'
  explain_lib = static_library('explain',
    'client_question.cc', 'dialogue.cc', 'election_question.cc', 'fact.cc', 'failed_writes.cc', 'key_question.cc',
    'lease_question.cc', 'lock_question.cc', 'lock_sessions.cc', 'slow_question.cc',
    'texts.cc', 'turn_text.cc', 'watch_question.cc',
    include_directories: root_inc, dependencies: [member_dep, api_dep, proto_dep, xxhash_dep, seeds_dep])
endif
