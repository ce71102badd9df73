/**
 * Shell completion scripts. They delegate to `odradek completion --line` instead of listing commands, so an
 * installed script keeps working after an upgrade.
 */

/** Printed instead of candidates to make the shell complete file names. */
export const FILES_MARK = ':files';

// Readline also splits words at "=" and ":", and replaces only the text after the last separator.
const BASH = `# bash completion of odradek
_odradek() {
  local line=\${COMP_LINE:0:COMP_POINT} answer cut word breaks=\${COMP_WORDBREAKS//[^=:]/}
  COMPREPLY=()
  answer=$(eval "\${COMP_WORDS[0]}" completion --line '"$line"' 2>/dev/null) || return 0
  if [[ $answer == ${FILES_MARK} ]]; then
    compopt -o default 2>/dev/null
    return 0
  fi
  cut=\${line##*[[:space:]]}
  if [[ -n $breaks ]]; then cut=\${cut%"\${cut##*[$breaks]}"}; else cut=; fi
  while IFS=$'\\t' read -r word _; do
    [[ -n $word ]] || continue
    word=\${word#"$cut"}
    if [[ $word == *= ]]; then compopt -o nospace 2>/dev/null; else word=$(printf %q "$word"); fi
    COMPREPLY+=("$word")
  done <<< "$answer"
}
complete -F _odradek odradek
`;

const ZSH = `#compdef odradek
_odradek() {
  local line answer entry word
  local -a words_to_end words_to_go_on texts_to_end
  line="\${(j: :)words[1,CURRENT-1]} $PREFIX"
  answer=$(eval "\${words[1]}" completion --line '"$line"' 2>/dev/null) || return 1
  if [[ $answer == ${FILES_MARK} ]]; then
    _files
    return
  fi
  for entry in "\${(@f)answer}"; do
    word=\${entry%%$'\\t'*}
    [[ -n $word ]] || continue
    if [[ $word == *= ]]; then
      words_to_go_on+=("$word")
    else
      words_to_end+=("$word")
      texts_to_end+=("\${entry/$'\\t'/  -- }")
    fi
  done
  (( $#words_to_go_on )) && compadd -S '' -a words_to_go_on
  (( $#words_to_end )) && compadd -l -d texts_to_end -a words_to_end
}
if [[ \${funcstack[1]} == _odradek ]]; then
  _odradek "$@"
else
  compdef _odradek odradek
fi
`;

const FISH = `# fish completion of odradek
function __odradek_complete
  set -l line (commandline -cp)
  set -l answer (odradek completion --line "$line" 2>/dev/null)
  if test "$answer" = ${FILES_MARK}
    __fish_complete_path (commandline -ct)
  else
    printf '%s\\n' $answer
  end
end
complete -c odradek -f -a '(__odradek_complete)'
`;

const SCRIPTS: Readonly<Record<string, string>> = { bash: BASH, zsh: ZSH, fish: FISH };

export const SHELLS: readonly string[] = Object.keys(SCRIPTS);

/** Returns undefined for an unsupported shell. */
export function completionScript(shell: string): string | undefined {
  return SCRIPTS[shell];
}
