# istiod also pushes the HTTPRoute that has this Service as its parent.
# The VirtualService is removed too, because the endpoints of its hidden destination vary between runs of istiod.
# delete: Service/pay/exported
# delete: VirtualService/pay/internal
