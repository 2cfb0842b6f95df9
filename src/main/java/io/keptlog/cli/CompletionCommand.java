// SPDX-License-Identifier: Apache-2.0
package io.keptlog.cli;

import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** The scripts call this program again for each completion, because only it can ask the server for names. */
@Command(
        name = "completion",
        description =
                "Prints a shell script that completes commands, options, and the names of streams, topics and groups.",
        footer = {
            "Bash: source <(keptlog completion bash)",
            "Zsh:  source <(keptlog completion zsh)",
            "Fish: keptlog completion fish | source"
        })
final class CompletionCommand implements Callable<Integer> {
    enum Shell {
        bash("""
                _keptlog() {
                    local quote line word last found words=()
                    COMPREPLY=()
                    # COMP_WORDS would split URLs and keep quotes. The dot keeps an empty last word, whose quote may still be open.
                    for quote in '' '"' "'"; do
                        line=$(xargs printf '%s\\n' <<< "${COMP_LINE:0:COMP_POINT}.$quote" 2> /dev/null) && break
                    done
                    while IFS= read -r word; do words+=("$word"); done <<< "$line"
                    last=${words[${#words[@]}-1]}
                    [[ $last = *. ]] || return
                    last=${last%.}
                    found=$(keptlog complete -- "${words[@]:1:${#words[@]}-2}" "$last" 2> /dev/null)
                    [[ $? = 3 ]] || compopt +o default 2> /dev/null
                    [[ $found ]] || return
                    while IFS= read -r word; do
                        # Anybody may have chosen the name, and inside of quotes nothing escapes it.
                        [[ $quote && $word = *[\\"\\'\\$\\`\\\\!]* ]] && continue
                        # Outside of quotes, bash replaces only the part after the last = or colon.
                        [[ $quote ]] || printf -v word %q "${word#"${last%"${last##*[=:]}"}"}"
                        COMPREPLY+=("$word")
                    done <<< "$found"
                }
                complete -o default -F _keptlog keptlog
                """),
        zsh("""
                #compdef keptlog
                _keptlog() {
                    local -a found
                    found=("${(@f)$(keptlog complete -- "${(@Q)words[2,CURRENT-1]}" "${(Q)PREFIX}" 2> /dev/null)}")
                    if (( $? == 3 )); then compset -P '--[^=]#='; _files; elif [[ -n "$found" ]]; then compadd -a found; fi
                }
                (( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }
                if [[ "$funcstack[1]" = _keptlog ]]; then _keptlog; else compdef _keptlog keptlog; fi
                """),
        fish("""
                function __keptlog
                    set -l begun (commandline -ct | string replace -r '^["\\']' '' | string replace -ra '\\\\\\\\(.)' '$1')
                    keptlog complete -- (commandline -opc)[2..] "$begun" 2> /dev/null
                    if test $status = 3
                        set -l option (string match -r '^--[^=]*=' -- "$begun")
                        printf '%s\\n' "$option"(__fish_complete_path (string replace -r '^--[^=]*=' '' -- "$begun"))
                    end
                end
                complete -c keptlog -f -a '(__keptlog)'
                """);

        private final String script;

        Shell(String script) {
            this.script = script;
        }
    }

    @Parameters(paramLabel = "SHELL", description = "${COMPLETION-CANDIDATES}.")
    private Shell shell = Shell.bash;

    @Override
    public Integer call() {
        System.out.print(shell.script);
        return 0;
    }
}
