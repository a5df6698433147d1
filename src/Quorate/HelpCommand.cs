using System.CommandLine;

namespace Quorate.Cli;

/// <summary><c>quorate help [COMMAND...]</c>: the same as <c>quorate COMMAND... --help</c>.</summary>
internal static class HelpCommand
{
    /// <summary>Creates the command.</summary>
    public static Command Create()
    {
        var words = new Argument<string[]>("command")
        {
            Description = "The command, and its subcommand if it has one. Default: list all commands.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var verb = new Verb(
            "help", "Show the options and examples of a command.", "quorate help kv", "quorate help kv put")
        {
            words,
        };
        verb.SetAction((parsed, _) =>
        {
            CommandPath path = CommandPath.Of(parsed.RootCommandResult.Command, parsed.GetValue(words) ?? []);
            if (path.Unknown is not null) { throw new CliException(ExitCode.Usage, path.Refusal); }
            InvocationConfiguration console = parsed.InvocationConfiguration;
            return CommandLine.RunAsync([.. path.Names, "--help"], console.Output, console.Error);
        });
        return verb;
    }
}
