using System.CommandLine;

namespace Quorate.Cli;

/// <summary>The root command, whose help lists the commands under headings.</summary>
internal sealed class GroupedCommands(string description) : RootCommand(description)
{
    private readonly Dictionary<Command, string> _headings = [];

    /// <summary>Adds commands under a heading.</summary>
    public void Add(string heading, Command[] commands)
    {
        foreach (Command command in commands)
        {
            Add(command);
            _headings[command] = heading;
        }
    }

    /// <summary>The heading of a command's group, or null if it is in none.</summary>
    public string? HeadingOf(Command command) => _headings.GetValueOrDefault(command);
}
