using System.Net;

namespace Quorate.Doors.Traces;

/// <summary>Attributes of spans that all doors have, by OpenTelemetry's names.</summary>
internal static class TraceNames
{
    /// <summary>Who talked to whom, and about which keyspace.</summary>
    /// <param name="server">The address that the client came to, with its port.</param>
    /// <param name="client">The client's.</param>
    /// <param name="keyspace">The keyspace's name.</param>
    public static IEnumerable<KeyValuePair<string, object>> Common(string server, string client, string keyspace) =>
        [.. End("server", server), .. End("client", client), new("quorate.keyspace", keyspace)];

    /// <summary>The name of an ending as protocols write it: <c>DEADLINE_EXCEEDED</c>.</summary>
    public static string Constant(Enum ending) => string.Concat(ending.ToString().Select(static (letter, place) => place > 0 && char.IsUpper(letter) ? $"_{letter}" : $"{char.ToUpperInvariant(letter)}"));

    private static IEnumerable<KeyValuePair<string, object>> End(string side, string address) => !IPEndPoint.TryParse(address, out IPEndPoint? end) ? [] :
    [
        new($"{side}.address", (end.Address.IsIPv4MappedToIPv6 ? end.Address.MapToIPv4() : end.Address).ToString()), new($"{side}.port", end.Port),
    ];
}
