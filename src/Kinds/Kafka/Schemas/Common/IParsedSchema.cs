namespace Quorate.Kafka.Schemas;

/// <summary>What each schema language implements.</summary>
internal interface IParsedSchema
{
    string Canonical { get; }

    string Normalized { get; }

    /// <summary>Returns the flaws that parsing has tolerated.</summary>
    Flaws FindFlaws(SchemaMemory memory);

    /// <summary>Returns a text that is equal for all forms of the schema.</summary>
    /// <param name="hasHints">False to omit what generated code may add to the file that was registered.</param>
    /// <param name="memory">Counts the work.</param>
    string Outline(bool hasHints, SchemaMemory memory) => Normalized;

    /// <summary>Compares this schema with a writer of the same language.</summary>
    IReadOnlyList<string> ProblemsReading(IParsedSchema writer, SchemaMemory memory);

    string Decode(ReadOnlyMemory<byte> data);
}
