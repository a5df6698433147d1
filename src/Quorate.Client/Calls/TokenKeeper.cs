using System.Text;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client.Calls;

/// <summary>The user's token: fetched when first needed, when it has become old, and when a server does not take it. Any thread.</summary>
internal sealed class TokenKeeper(ITransport transport, QuorateClientOptions options) : IDisposable
{
    private readonly SemaphoreSlim _gate = new(1, 1);
    private readonly Proto.AuthenticateRequest? _who =
        options.User is null ? null : new() { Name = options.User, Password = options.Password };

    private int _slowLogins; // Logins in a row that timed out. Guarded by the gate.
    private volatile Token? _current;
    private volatile string? _password; // In the form of a token, once a login has found no quorum.
    private volatile bool _isPasswordRejected; // The servers are etcd or an older release.

    /// <summary>False: there is no user, and so never a token.</summary>
    public bool HasUser => _who is not null;

    /// <summary>The name and the password in HTTP's Basic scheme; null without a user.</summary>
    public string? Login => _who is null
        ? null
        : "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{_who.Name}:{_who.Password}"));

    // A command that has no other endpoint to try would fail after one slow login, whatever its own timeout is.
    // A password check takes a busy machine seconds, so each login that timed out doubles the time for the next one.
    private TimeSpan LoginTimeout => options is { Rules.WaitsForEndpoints: false, Endpoints.Count: 1 }
        ? TimeSpan.FromMinutes(2)
        : options.AttemptTimeout * (1 << Math.Min(_slowLogins, 4));

    /// <summary>The token to send; null: none.</summary>
    /// <param name="endpoint">Where to log in, if need be: where the request goes too.</param>
    /// <param name="cancellationToken">Stops it.</param>
    /// <param name="age">How old it may be; default: as the options say.</param>
    /// <param name="requireLeader">The login fails at once if the server knows no leader.</param>
    /// <exception cref="RpcFailure">It could not be fetched. The request it is for was not sent, unless the password is wrong.</exception>
    public async ValueTask<string?> GetAsync(
        Uri endpoint, CancellationToken cancellationToken, TimeSpan? age = null, bool requireLeader = false)
    {
        if (_who is null) { return null; }
        TimeSpan most = age ?? options.TokenAge;
        if (Fresh(most) is { } token) { return token.Text; }
        await _gate.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            if (Fresh(most) is { } fetched) { return fetched.Text; }
            long asked = options.Time.GetTimestamp();
            string? text = await FetchAsync(endpoint, _who, requireLeader, cancellationToken).ConfigureAwait(false);
            _current = new(text, asked);
            return _current.Text;
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>
    /// The same for a request that needs no quorum. A login needs one, so if a server answers but cannot log the user
    /// in, this returns the name and the password in the form that Quorate accepts for such requests.
    /// </summary>
    public async ValueTask<string?> GetOrPasswordAsync(Uri endpoint, TimeSpan? age, CancellationToken cancellationToken)
    {
        if (_isPasswordRejected) { return await GetAsync(endpoint, cancellationToken, age).ConfigureAwait(false); }
        try
        {
            return _password
                ?? await GetAsync(endpoint, cancellationToken, age, requireLeader: true).ConfigureAwait(false);
        }
        catch (RpcFailure e) when (e.Kind == FailureKind.NotNow || e.InnerException is OperationCanceledException)
        {
            return _password = Login;
        }
    }

    /// <summary>A server did not take this one. If it is still the current one, the next call fetches another.</summary>
    public void Reject(string? text)
    {
        if (_current is { } current && current.Text == text) { _current = null; }
        if (text is not null && text == _password) { _isPasswordRejected = true; }
    }

    public void Dispose() => _gate.Dispose();

    private Token? Fresh(TimeSpan most) =>
        _current is { } token && options.Time.GetElapsedTime(token.Asked) < most ? token : null;

    private async Task<string?> FetchAsync(
        Uri endpoint, Proto.AuthenticateRequest who, bool requireLeader, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        stop.CancelAfter(LoginTimeout);
        try
        {
            Proto.AuthenticateResponse answer = await transport.CallAsync(
                endpoint, Rpcs.Authenticate, who, new(Token: null, LoginTimeout, requireLeader), stop.Token)
                .ConfigureAwait(false);
            _slowLogins = 0;
            return answer.Token;
        }
        catch (RpcFailure e) when (e.Message == FailureClassifier.AuthNotEnabled)
        {
            return null; // As clientv3: a user may be given before it is needed.
        }
        catch (RpcFailure e) when (e.Kind != FailureKind.Final)
        {
            // To log in twice does no harm, and the request itself was not sent.
            throw new RpcFailure(e.Status, $"{options.User} could not log in: {e.Message}", wasSent: false, e)
            {
                Kind = e.WasSent ? FailureKind.NotNow : FailureKind.NotSent,
            };
        }
        catch (OperationCanceledException e)
        {
            // The login was sent, perhaps; the request that it is for was not.
            cancellationToken.ThrowIfCancellationRequested();
            _slowLogins++;
            throw new RpcFailure(StatusCode.Unavailable, $"{options.User} could not log in: {endpoint} does not answer", wasSent: false, e);
        }
    }

    private sealed record Token(string? Text, long Asked);
}
