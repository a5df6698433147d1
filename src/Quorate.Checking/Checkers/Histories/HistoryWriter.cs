using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Checking.Checkers;

/// <summary>
/// Writes a history line by line. Thread-safe, but the events of each process must be written in order.
/// </summary>
public sealed class HistoryWriter : IDisposable
{
    private readonly Stream _stream;
    private readonly Utf8JsonWriter _json;
    private readonly Lock _lock = new();

    /// <summary>Writes the header line.</summary>
    /// <param name="stream">The destination, which is closed when the writer is disposed.</param>
    /// <param name="model">The model that should check the history, if any.</param>
    /// <param name="metadata">Metadata about the run, such as its seed, version and faults.</param>
    public HistoryWriter(Stream stream, string? model = null, JsonObject? metadata = null)
    {
        _stream = stream;
        _json = new Utf8JsonWriter(stream);
        _json.WriteStartObject();
        _json.WriteNumber("history"u8, HistoryReader.Version);
        if (model is not null) { _json.WriteString("model"u8, model); }
        if (metadata is not null)
        {
            _json.WritePropertyName("about"u8);
            metadata.WriteTo(_json);
        }

        _json.WriteEndObject();
        EndLine();
    }

    /// <summary>Writes a whole history, and then closes the stream.</summary>
    public static void Write(Stream stream, History history, string? model, JsonObject? metadata = null)
    {
        using var writer = new HistoryWriter(stream, model, metadata);
        foreach (HistoryEvent e in history.Events) { writer.Write(e); }
    }

    /// <summary>
    /// Writes one event, and passes it to the stream before returning, so that the writer itself buffers nothing that a
    /// crash could lose.
    /// </summary>
    public void Write(HistoryEvent line)
    {
        lock (_lock)
        {
            line.Json.WriteTo(_json);
            EndLine();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _json.Dispose();
        _stream.Dispose();
    }

    private void EndLine()
    {
        _json.Flush();
        _stream.WriteByte((byte)'\n');
        _json.Reset();
    }
}
