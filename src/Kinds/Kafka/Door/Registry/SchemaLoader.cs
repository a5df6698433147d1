using Quorate.Kafka.Machine.Registry;
using Quorate.Kafka.Schemas;

namespace Quorate.Kafka.Door.Registry;

/// <summary>Parses one schema with all that it refers to, within the memory budget.</summary>
/// <param name="call">The request, whose view has the schemas.</param>
/// <param name="heldBytes">The memory of the other schemas that the request still needs.</param>
internal sealed class SchemaLoader(RegistryCall call, long heldBytes = 0)
{
    /// <summary>An estimate of the memory that parsing takes for each byte of a schema.</summary>
    public const int Expansion = 24;

    /// <summary>The maximum characters of a schema together with all that it refers to.</summary>
    public const int MaxLength = 2 * Schema.MaxLength;

    private readonly Dictionary<int, Schema> _parsed = [];
    private int _references = -1; // The schema itself does not count.
    private long _length;

    /// <summary>The memory that the request holds for parsed schemas.</summary>
    public long Bytes { get; private set; } = heldBytes;

    /// <summary>Returns the format with one of the <see cref="StoredSchema.Types"/>.</summary>
    public static SchemaType TypeOf(string name) => Enum.Parse<SchemaType>(name, ignoreCase: true);

    /// <summary>Parses a stored schema.</summary>
    public async ValueTask<Schema> LoadAsync(int id)
    {
        if (_parsed.TryGetValue(id, out Schema? known)) { return known; }
        await ReserveAsync(SchemaQueries.SizeOf(call.View, id)).ConfigureAwait(false);
        return _parsed[id] = await BuildAsync(SchemaReads.Find(call, id)).ConfigureAwait(false);
    }

    /// <summary>Parses the schema of a request, whose references exist.</summary>
    public async ValueTask<Schema> ParseAsync(StoredSchema schema)
    {
        await ReserveAsync(Math.Min(schema.Text.Length, Schema.MaxLength)).ConfigureAwait(false);
        return await BuildAsync(schema).ConfigureAwait(false);
    }

    /// <summary>Refuses a schema that could not be loaded again if its text grew by this many characters.</summary>
    public void CheckSize(string text, int growth)
    {
        if (text.Length > Schema.MaxLength || _length + growth > MaxLength || _references > Schema.MaxReferences)
        {
            throw new RegistryException(
                RegistryError.TooLarge,
                $"A schema may have {Schema.MaxLength} characters. It may refer to {Schema.MaxReferences} others, "
                + $"directly or indirectly, with {MaxLength} characters in all.");
        }
    }

    private ValueTask ReserveAsync(long size) =>
        call.ReserveAsync(call.Session.Memory.Scratch, Bytes += Expansion * size);

    private async ValueTask<Schema> BuildAsync(StoredSchema schema)
    {
        (_length, _references) = (_length + schema.Text.Length, _references + 1);
        CheckSize(schema.Text, growth: 0);
        var references = new List<SchemaReference>();
        foreach (StoredReference reference in schema.References)
        {
            int id = SchemaQueries.Resolve(call.View, reference)!.Id;
            references.Add(new(reference.Name, await LoadAsync(id).ConfigureAwait(false)));
        }

        return await call.ComputeAsync(() => Schema.Parse(TypeOf(schema.Type), schema.Text, references))
            .ConfigureAwait(false);
    }
}
