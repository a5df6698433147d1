using Quorate.Kafka.Machine.Registry;
using Quorate.Kafka.Schemas;

namespace Quorate.Kafka.Door.Registry;

/// <summary>Parses one schema with all that it refers to, within the memory budget.</summary>
/// <param name="call">The request, whose view has the schemas.</param>
/// <param name="heldBytes">The memory of the other schemas that the request still needs.</param>
internal sealed class SchemaLoader(RegistryCall call, long heldBytes = 0)
{
    /// <summary>An estimate of the memory for each byte of a schema's text and its other forms.</summary>
    public const int Expansion = 24;

    /// <summary>The maximum characters of a schema together with all that it refers to.</summary>
    public const int MaxLength = 2 * Schema.MaxLength;

    // Two such schemas leave room for their comparison.
    private const long MaxNewBytes = SchemaMemory.MaxBytes * 3 / 8;
    private const int FirstBytes = 4096;

    private readonly Dictionary<int, Schema> _parsed = [];
    private int _references = -1; // The schema itself does not count.
    private long _length;
    private long _counted;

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

    /// <summary>Runs work within reserved memory, and repeats it with more if that was too little.</summary>
    public async ValueTask<T> ComputeAsync<T>(Func<SchemaMemory, T> work)
    {
        long most = SchemaMemory.MaxBytes - _counted;
        for (long wanted = FirstBytes + (Expansion * _length); ; wanted *= 4)
        {
            long limit = Math.Min(wanted, most);
            await call.ReserveAsync(call.Session.Memory.Scratch, Bytes + limit).ConfigureAwait(false);
            var memory = new SchemaMemory(limit);
            try
            {
                T result = await call.ComputeAsync(() => work(memory)).ConfigureAwait(false);
                if (memory.IsExceeded && limit < most) { continue; }
                (_counted, Bytes) = (_counted + memory.Bytes, Bytes + memory.Bytes);
                return result;
            }
            catch (SchemaException) when (memory.IsExceeded && limit < most)
            {
                // The next attempt has more.
            }
        }
    }

    /// <summary>Refuses a new schema that is too complex to be compared later.</summary>
    public void CheckComplexity()
    {
        if (_counted > MaxNewBytes) { throw new SchemaException("The schema and its references are too complex."); }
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

        return await ComputeAsync(memory => Schema.Parse(TypeOf(schema.Type), schema.Text, references, memory))
            .ConfigureAwait(false);
    }
}
