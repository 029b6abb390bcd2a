#!/bin/bash
# type_into_shell.sh SHELL KEYS...: types each KEYS after "rabbitmq-hot-backup " into an interactive shell that has the
# completion script. The command is not run: its arguments become a line of ./arguments, each followed by "|".
# shellcheck disable=SC2016
set -eu
shell=$1
shift
rabbitmq-hot-backup completion "$shell" > setup
record='printf "%s|" "$@" >> arguments; echo >> arguments'
prompt='PS1=$(printf "\037")'
case $shell in
    bash) start='bash --norc -i' ;;
    zsh) start='zsh -f -i'; sed -i '1a autoload -U compinit; compinit -u -D' setup ;;
    fish) start='fish --no-config -i' ;;
esac
if [ "$shell" = fish ]; then
    echo "function rabbitmq-hot-backup; ${record/\"\$@\"/\$argv}; end"
    printf '%s\n' 'function ready --on-event fish_prompt; printf "\037"; end'
else
    echo "rabbitmq-hot-backup() { $record; }; $prompt"
fi >> setup

coproc TERM=vt100 script -qec "stty rows 50 cols 300; $start" /dev/null
terminal=$!
exec 3<&"${COPROC[0]}" 4>&"${COPROC[1]}"
for keys in 'source ./setup' "${@/#/rabbitmq-hot-backup }"; do
    printf '%s\n' "$keys" >&4
    read -rd $'\037' -t 30 screen <&3
    printf '%s\n' "$screen"
done
echo exit >&4
cat <&3
wait "$terminal"
