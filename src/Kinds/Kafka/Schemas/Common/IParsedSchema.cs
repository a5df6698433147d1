namespace Quorate.Kafka.Schemas;

/// <summary>What each schema language implements.</summary>
internal interface IParsedSchema
{
    string Canonical { get; }

    string Normalized { get; }

    /// <summary>Refuses the flaws that parsing has tolerated.</summary>
    void Validate(SchemaMemory memory)
    {
    }

    /// <summary>Compares this schema with a writer of the same language.</summary>
    IReadOnlyList<string> ProblemsReading(IParsedSchema writer, SchemaMemory memory);

    string Decode(ReadOnlyMemory<byte> data);
}
