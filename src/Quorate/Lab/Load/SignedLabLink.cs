using System.Text;
using Quorate.Bench.Signed;
using Quorate.Checking.Live;

namespace Quorate.Lab.Load;

/// <summary>The base of the loads for AWS services, on a connection of <c>bench</c>.</summary>
/// <param name="port">The port of the service.</param>
/// <param name="service">Its name in signatures.</param>
internal abstract class SignedLabLink(int port, string service) : ILoadLink
{
    /// <summary>The region of all requests.</summary>
    protected const string Region = "us-east-1";

    private readonly LoadConnection _connection = new(
        new($"http://127.0.0.1:{port}"), new([], "", false, 0, 1, TimeSpan.Zero, service, Region, "lab", "lab"));

    /// <inheritdoc/>
    public abstract void Create(int set);

    /// <inheritdoc/>
    public abstract LoadResponse Send(LoadRequest request);

    /// <inheritdoc/>
    public abstract void Delete(int set);

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();

    /// <summary>Returns true if an error with this status guarantees that the request had no effect.</summary>
    protected virtual bool IsRefusal(int status) => status != 500;

    /// <summary>Sends a request, and returns the body of its successful response.</summary>
    /// <param name="method">The HTTP method.</param>
    /// <param name="path">The encoded path.</param>
    /// <param name="body">The body.</param>
    /// <param name="target">The operation of a JSON protocol.</param>
    /// <param name="expected">An error code for which the result is null.</param>
    protected string? Call(string method, string path, string body, string? target = null, string? expected = null)
    {
        (int status, string text) = _connection.Ask(method, path, Encoding.UTF8.GetBytes(body), target);
        if (status < 300) { return text; }
        if (expected is not null && text.Contains(expected, StringComparison.Ordinal)) { return null; }
        string message = $"status {status}, {text}";
        throw IsRefusal(status) ? new LoadRefusedException(message) : new IOException(message);
    }
}
