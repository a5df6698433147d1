using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Quorate.Doors.Dashboard;

/// <summary>How the pages' values are written: node by node, without reflection or generated code.</summary>
internal static class DashboardJson
{
    // What is sent is JSON, and no browser takes it for anything else (nosniff): quotes need no six characters.
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>A value as UTF-8.</summary>
    public static byte[] Bytes(JsonNode value)
    {
        var bytes = new ArrayBufferWriter<byte>(1024);
        using (var writer = new Utf8JsonWriter(bytes, Options)) { value.WriteTo(writer); }
        return bytes.WrittenSpan.ToArray();
    }
}
