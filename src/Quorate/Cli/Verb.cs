using System.CommandLine;

namespace Quorate.Cli;

/// <summary>A command whose help has examples, and may list its options in groups.</summary>
internal sealed class Verb : Command
{
    private readonly Dictionary<Option, string> _headings = [];

    /// <summary>Creates a command.</summary>
    /// <param name="name">The word on the command line.</param>
    /// <param name="description">Whole sentences. Lists of commands show only the first.</param>
    /// <param name="examples">Command lines that work as they are.</param>
    public Verb(string name, string description, params string[] examples)
        : base(name, description) => Examples = examples;

    /// <summary>Command lines that work as they are.</summary>
    public IReadOnlyList<string> Examples { get; }

    /// <summary>Adds the endpoints together with the options that belong to them.</summary>
    public void Add(EndpointsOption endpoints) => AddGroup("Connection options", [endpoints, .. endpoints.Companions]);

    /// <summary>Adds the options that name the backup keys.</summary>
    public void Add(BackupKeyOptions keys) => AddGroup("Encryption options", keys.Options);

    /// <summary>Adds options that the help lists under a heading of their own.</summary>
    public void AddGroup(string heading, params Option[] options)
    {
        foreach (Option option in options)
        {
            Add(option);
            _headings[option] = heading;
        }
    }

    /// <summary>The heading of an option's group, or null if it is in none.</summary>
    public string? HeadingOf(Option option) => _headings.GetValueOrDefault(option);
}
