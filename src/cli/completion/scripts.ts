/**
 * Shell completion scripts. They delegate to `odradek completion --line` instead of listing commands, so an
 * installed script keeps working after an upgrade.
 */

/** Printed instead of candidates to make the shell complete file names. */
export const FILES_MARKER = ':files';

// Readline also splits words at "=" and ":", and replaces only the text after the last separator.
const BASH = `# bash completion for odradek
_odradek() {
  local line=\${COMP_LINE:0:COMP_POINT} candidates prefix word breaks=\${COMP_WORDBREAKS//[^=:]/}
  COMPREPLY=()
  candidates=$(eval "\${COMP_WORDS[0]}" completion --line '"$line"' 2>/dev/null) || return 0
  if [[ $candidates == ${FILES_MARKER} ]]; then
    compopt -o default 2>/dev/null
    return 0
  fi
  prefix=\${line##*[[:space:]]}
  if [[ -n $breaks ]]; then prefix=\${prefix%"\${prefix##*[$breaks]}"}; else prefix=; fi
  while IFS=$'\\t' read -r word _; do
    [[ -n $word ]] || continue
    word=\${word#"$prefix"}
    if [[ $word == *= ]]; then compopt -o nospace 2>/dev/null; else word=$(printf %q "$word"); fi
    COMPREPLY+=("$word")
  done <<< "$candidates"
}
complete -F _odradek odradek
`;

const ZSH = `#compdef odradek
_odradek() {
  local line candidates entry word
  local -a words_with_space words_without_space descriptions
  line="\${(j: :)words[1,CURRENT-1]} $PREFIX"
  candidates=$(eval "\${words[1]}" completion --line '"$line"' 2>/dev/null) || return 1
  if [[ $candidates == ${FILES_MARKER} ]]; then
    _files
    return
  fi
  for entry in "\${(@f)candidates}"; do
    word=\${entry%%$'\\t'*}
    [[ -n $word ]] || continue
    if [[ $word == *= ]]; then
      words_without_space+=("$word")
    else
      words_with_space+=("$word")
      descriptions+=("\${entry/$'\\t'/  -- }")
    fi
  done
  (( $#words_without_space )) && compadd -S '' -a words_without_space
  (( $#words_with_space )) && compadd -l -d descriptions -a words_with_space
}
if [[ \${funcstack[1]} == _odradek ]]; then
  _odradek "$@"
else
  compdef _odradek odradek
fi
`;

const FISH = `# fish completion for odradek
function __odradek_complete
  set -l line (commandline -cp)
  set -l candidates (odradek completion --line "$line" 2>/dev/null)
  if test "$candidates" = ${FILES_MARKER}
    __fish_complete_path (commandline -ct)
  else
    printf '%s\\n' $candidates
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
