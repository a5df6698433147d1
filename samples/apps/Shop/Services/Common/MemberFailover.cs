using System.Net.Sockets;
using Amazon.Runtime;

namespace Shop.Common;

/// <summary>
/// Connects an AWS client, which knows only one endpoint, to any member that is up. A load balancer in front of the
/// members replaces this class.
/// </summary>
internal sealed class MemberFailover(Uri[] members) : HttpClientFactory
{
    private uint _connections;

    public override HttpClient CreateHttpClient(IClientConfig clientConfig)
    {
        var handler = new SocketsHttpHandler { ConnectCallback = ConnectAsync, UseProxy = false };
        return new HttpClient(handler) { Timeout = TimeSpan.FromSeconds(10) };
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken stop)
    {
        uint first = Interlocked.Increment(ref _connections);
        for (int attempt = 1; ; attempt++)
        {
            Uri member = members[(first + attempt) % members.Length];
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            try
            {
                await socket.ConnectAsync(member.Host, member.Port, stop);
                return new NetworkStream(socket, ownsSocket: true);
            }
            catch (Exception e)
            {
                socket.Dispose();
                if (e is not SocketException || attempt == members.Length) { throw; }
            }
        }
    }
}
