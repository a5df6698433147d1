using Quorate.Node.Logging;

namespace Quorate.Amqp.Door.Management;

/// <summary>What a management call is about.</summary>
/// <param name="VirtualHost">The virtual host, if the call names one.</param>
/// <param name="Queue">The queue, if the call names one.</param>
internal readonly record struct Target(string? VirtualHost, string? Queue = null)
{
    /// <summary>Reads what <see cref="ToKey"/> has returned.</summary>
    public static Target FromKey(string key) => key.Split('/', 2) switch
    {
        [string host, string queue] => new(Uri.UnescapeDataString(host), queue),
        _ => new(key.Length == 0 ? null : Uri.UnescapeDataString(key)),
    };

    /// <summary>Returns its names for the audit log.</summary>
    public IEnumerable<LogField> Details()
    {
        if (VirtualHost is not null) { yield return new("vhost", VirtualHost); }
        if (Queue is not null) { yield return new("queue", Queue); }
    }

    /// <summary>Returns <c>VHOST/QUEUE</c>, with the virtual host percent-encoded.</summary>
    public string ToKey() => Queue is null && VirtualHost is not ""
        ? Uri.EscapeDataString(VirtualHost ?? "")
        : $"{Uri.EscapeDataString(VirtualHost ?? "/")}/{Queue}";
}
