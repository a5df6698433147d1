using Google.Protobuf;
using Quorate.Client.Calls;

namespace Quorate.Fixtures;

/// <summary>What a <see cref="KindConnection"/> uses in place of a socket to reach a simulated member.</summary>
internal interface ISimulatedPort
{
    /// <summary>Connects, and returns the stream of responses.</summary>
    Stream Open();

    void Send(byte[] bytes);

    void Close();

    Task<TResponse> CallAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>;
}
