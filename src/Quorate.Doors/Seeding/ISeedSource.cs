namespace Quorate.Doors.Seeding;

/// <summary>What the readers of a seed file's sections need of the whole file.</summary>
internal interface ISeedSource
{
    /// <summary>The region of its AWS resources.</summary>
    string Region { get; }

    /// <summary>Reports an error, and lets the reading continue.</summary>
    void Report(string problem);

    /// <summary>Parses the YAML or JSON file that a value names. JSON Lines gives a value for each line.</summary>
    IReadOnlyList<SeedNode> Load(SeedNode path);

    /// <summary>Returns the content of the file that a value names, as a string on that file's first line.</summary>
    SeedNode LoadText(SeedNode path);

    /// <summary>Checks, once all is read, that the file declares a destination of events in a service.</summary>
    void Expect(string service, string type, SeedNode name);
}
