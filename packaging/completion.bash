# Completes the commands and flags of metastore in bash.
_metastore() {
  local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[*]:1:COMP_CWORD-1} choices
  if [[ $word == -* ]]; then
    choices=$("$1" --help | grep -oE '^ +--[a-z0-9-]+')
  elif [[ $before =~ ^[a-z]*$ ]]; then
    choices=$("$1" --help | sed -nE "s/^  metastore ${before:+$before }([a-z]+).*/\1/p" | uniq)
  else
    return
  fi
  mapfile -t COMPREPLY < <(compgen -W "$choices" -- "$word")
}
complete -o default -F _metastore metastore
